package sim

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A Cue is a step of a replica for which a scenario can wait. Most bugs need a fault between two such steps. They are a
// millisecond apart, so a fault at a random time rarely falls between them.
type Cue string

// These cues need messages that raftcheck can read, or the apply channel.
const (
	Asks          Cue = "asks"           // It sends a request that is not in Figure 2, such as a pre-vote.
	Campaigns     Cue = "campaigns"      // It sends its first vote request of a term.
	Votes         Cue = "votes"          // It grants a vote.
	SendsEntries  Cue = "sends-entries"  // It sends entries as leader.
	Accepts       Cue = "accepts"        // It accepts entries.
	Answers       Cue = "answers"        // It accepts a heartbeat.
	Rejects       Cue = "rejects"        // It rejects entries or a heartbeat.
	Commits       Cue = "commits"        // It is the first to commit an index.
	SendsSnapshot Cue = "sends-snapshot" // It sends a snapshot.
	Installs      Cue = "installs"       // It delivers a snapshot to its service.
	Configures    Cue = "configures"     // It is the first to apply a configuration.
)

// Clients and disks show these cues for every system.
const (
	Elected      Cue = "elected"      // It has become leader.
	FirstCommit  Cue = "first-commit" // It commits for the first time since its election.
	Acknowledges Cue = "acknowledges" // It has acknowledged a write to a client.
	Saves        Cue = "saves"        // It has saved its state, or synced a file.
	Starts       Cue = "starts"       // It starts after a crash.
)

// OuterCues has the cues that need no readable messages.
var OuterCues = []Cue{Elected, FirstCommit, Acknowledges, Saves, Starts}

// Cues has all cues.
var Cues = append([]Cue{
	Asks, Campaigns, Votes, SendsEntries, Accepts, Answers, Rejects, Commits, SendsSnapshot, Installs, Configures,
}, OuterCues...)

// Roles are replicas that the cues have shown. -1 means that no replica has the role.
type Roles struct {
	Actor  int // gave the cue of the last Await; after a timeout it is the leader
	Peer   int // is at the other end of the message of that cue, or else the next replica
	Leader int // was elected last; it may be down
	Former int // was leader before Leader
	Victim int // of the last block
}

// A sighting is a cue that a replica gave. peer is -1 if the cue is not a message.
type sighting struct {
	at          time.Duration
	cue         Cue
	actor, peer int
}

// cues finds the cues in the events of a run.
type cues struct {
	isOn atomic.Bool
	wake chan struct{} // has an element after a wanted cue

	mu        sync.Mutex
	roles     Roles
	wanted    []Cue
	seen      []sighting    // that Await has not taken yet
	term      int           // of roles.Leader
	elected   time.Duration // when roles.Leader was elected; 0 after its first commit
	committed int
	asked     []int         // by replica, the latest term in which it requested votes
	rejected  []int         // by replica, the index before the entries that it rejected last
	election  time.Duration // see lastElection
	heard     time.Duration // when roles.Leader last sent entries or a heartbeat
	vacancy   time.Duration // from that time of the leader before it to its election
	stopwatch stopwatch

	isOfMessages bool // no event shows what replicas apply, so commits are read from messages
}

// FollowCues begins to look for cues. [Sim.Await] and [Sim.Roles] need that.
func (s *Sim) FollowCues() {
	s.Step()
	q := &s.cues
	q.wake, q.asked, q.rejected = make(chan struct{}, 1), make([]int, s.Size()), make([]int, s.Size())
	q.roles, q.term = Roles{-1, -1, -1, -1, -1}, -1
	q.isOfMessages = s.system.Rules.Groups != nil
	q.isOn.Store(true)
	if s.system.FindLeaders != nil {
		s.system.FindLeaders()
	}
}

// FollowsCues reports whether [Sim.FollowCues] was called.
func (s *Sim) FollowsCues() bool { return s.cues.isOn.Load() }

// NoteLeader gives the cue that a node has become leader, for a system whose events do not show that.
func (s *Sim) NoteLeader(node int) {
	q := &s.cues
	q.mu.Lock()
	defer q.mu.Unlock()
	q.leadLocked(trace.Event{At: s.Now(), From: node}, q.term+1)
}

// Roles returns the replicas that have a role now.
func (s *Sim) Roles() Roles {
	s.cues.mu.Lock()
	defer s.cues.mu.Unlock()
	return s.cues.roles
}

// watch receives each event of the run at once.
func (q *cues) watch(e trace.Event) {
	if !q.isOn.Load() || e.From < 0 || max(e.From, e.To) >= len(q.asked) {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	switch e.Kind {
	case trace.Shown:
		if e.Leader {
			q.leadLocked(e, e.Term)
		}
	case trace.Configured:
		if e.Index > q.committed {
			q.addLocked(Configures, e)
		}
		q.commitLocked(e, e.Index)
	case trace.Applied:
		q.commitLocked(e, e.Index)
	case trace.Installed:
		q.addLocked(Installs, e)
	case trace.Saved:
		q.addLocked(Saves, e)
	case trace.Booted:
		q.addLocked(Starts, e)
	case trace.Sent:
		if e.Message.Raft != nil {
			q.readLocked(e, e.Message.Raft)
		}
	}
}

// readLocked finds the cues in a message that is sent.
func (q *cues) readLocked(e trace.Event, m *raftiface.Message) {
	request := e.Message.Request
	switch m.Kind {
	case raftiface.MessageOther:
		if request == nil {
			q.addLocked(Asks, e)
		}
	case raftiface.MessageRequestVote:
		if m.Term >= q.asked[e.From] { // Go chooses the order of the requests, so the cue has no peer.
			q.asked[e.From], e.To = m.Term+1, -1
			q.addLocked(Campaigns, e)
		}
	case raftiface.MessageRequestVoteReply:
		if m.Yes {
			q.addLocked(Votes, e)
		}
	case raftiface.MessageAppendEntries:
		if q.leadLocked(e, m.Term); m.Term == q.term {
			q.heard = e.At
		}
		if len(m.Entries) > 0 {
			q.addLocked(SendsEntries, e)
		}
		if q.isOfMessages {
			q.commitLocked(e, m.Commit)
		}
	case raftiface.MessageAppendEntriesReply:
		if !m.Yes {
			q.addLocked(Rejects, e)
			q.rejectLocked(e)
		} else if request == nil || request.Raft == nil || len(request.Raft.Entries) > 0 {
			q.addLocked(Accepts, e)
		} else {
			q.addLocked(Answers, e)
		}
	case raftiface.MessageInstallSnapshot:
		q.addLocked(SendsSnapshot, e)
	}
}

// rejectLocked counts a rejection as progress if the leader searches for the end of the log, or may do so.
func (q *cues) rejectLocked(e trace.Event) {
	if request := e.Message.Request; request != nil && request.Raft != nil {
		if q.rejected[e.From] == request.Raft.Prev.Index {
			return
		}
		q.rejected[e.From] = request.Raft.Prev.Index
	}
	q.stopwatch.progress(e.At)
}

// swapStopwatch replaces the stopwatch, and returns the old one.
func (q *cues) swapStopwatch(w stopwatch) (old stopwatch) {
	q.mu.Lock()
	defer q.mu.Unlock()
	old, q.stopwatch = q.stopwatch, w
	return old
}

// lastElection returns when a replica last began or won an election, or 0.
func (q *cues) lastElection() time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.election
}

// Vacancy returns how long no leader had sent a message before the latest election. The run must follow cues.
func (s *Sim) Vacancy() time.Duration {
	s.cues.mu.Lock()
	defer s.cues.mu.Unlock()
	return s.cues.vacancy
}

// leadLocked records that the replica of an event is leader of a term.
func (q *cues) leadLocked(e trace.Event, term int) {
	if term <= q.term {
		return
	}
	if q.roles.Leader != e.From {
		q.roles.Former = q.roles.Leader
	}
	q.roles.Leader, q.term, q.elected = e.From, term, e.At
	q.vacancy, q.heard = e.At-q.heard, e.At
	e.To = q.roles.Former
	q.addLocked(Elected, e)
}

// commitLocked records that the replica of an event has committed an index.
func (q *cues) commitLocked(e trace.Event, index int) {
	if index <= q.committed {
		return
	}
	q.committed, e.To, e.Index = index, -1, index
	q.addLocked(Commits, e)
	if e.From == q.roles.Leader && 0 < q.elected && q.elected < e.At {
		q.elected, e.To = 0, q.roles.Former
		q.addLocked(FirstCommit, e)
	}
}

func (q *cues) addLocked(cue Cue, e trace.Event) {
	q.seen = append(q.seen, sighting{e.At, cue, e.From, e.To})
	if slices.Contains(progressCues, cue) && !slices.Contains(q.stopwatch.absent, e.From) {
		if q.stopwatch.see(cue, e); cue == Campaigns || cue == Elected {
			q.election = e.At
		}
	}
	if slices.Contains(q.wanted, cue) {
		select {
		case q.wake <- struct{}{}:
		default:
		}
	}
}

// NoteAcknowledgement gives the cue that a write has returned. The replica is -1 if the client chose it.
func (s *Sim) NoteAcknowledgement(replica int) {
	q, at := &s.cues, s.Now()
	if !q.isOn.Load() {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.addLocked(Acknowledges, trace.Event{At: at, From: replica, To: -1})
	if q.isOfMessages && q.committed == 0 && q.elected > 0 { // no message has shown a commit
		q.elected = 0
		q.addLocked(FirstCommit, trace.Event{At: at, From: q.roles.Leader, To: q.roles.Former})
	}
}

// take returns the cues since its last call. From now on, the wanted cues wake the caller. The caller must have an
// instant of its own, because Go chooses the order of the events of one instant.
func (q *cues) take(wanted []Cue) (seen []sighting) {
	q.mu.Lock()
	defer q.mu.Unlock()
	seen, q.seen, q.wanted = q.seen, nil, wanted
	select {
	case <-q.wake:
	default:
	}
	seen = slices.DeleteFunc(seen, func(s sighting) bool { return !slices.Contains(wanted, s.cue) })
	slices.SortFunc(seen, func(a, b sighting) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.cue, b.cue), a.actor-b.actor, a.peer-b.peer)
	})
	return seen
}

// forget drops the cues so far.
func (q *cues) forget() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.seen = nil
}

// setVictim gives a replica the role of the victim.
func (q *cues) setVictim(victim int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.roles.Victim = victim
}

// Await waits for the first of some cues since the last Await, or until a timeout. It calls meanwhile for each
// [Elected] and [FirstCommit], because the harm of an election shows just then.
func (s *Sim) Await(on []Cue, timeout time.Duration, meanwhile func(cue Cue, actor int)) {
	wanted := append([]Cue{Elected, FirstCommit}, on...)
	s.AllowOutage(timeout)
	late, cancel := s.timer(0, timeout)
	defer cancel()
	found := sighting{actor: -1, peer: -1}
	for {
		s.SleepAs(math.MaxUint32, 0)
		seen := s.cues.take(wanted)
		for _, one := range seen {
			if found.cue == "" && slices.Contains(on, one.cue) {
				found = one
			}
			if one.cue == Elected || one.cue == FirstCommit {
				meanwhile(one.cue, one.actor)
			}
		}
		if found.cue != "" || isClosed(late) {
			break
		}
		select {
		case <-s.cues.wake:
		case <-late:
		case <-s.life.stopped:
		}
	}
	s.cues.cast(found)
	if found.cue != "" {
		s.Note("cue: replica %d %s", s.Roles().Actor, found.cue)
	}
}

// cast gives the roles of a cue to replicas.
func (q *cues) cast(found sighting) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.roles.Actor, q.roles.Peer = found.actor, found.peer
	if found.actor < 0 {
		q.roles.Actor = max(0, q.roles.Leader)
	}
	if found.peer < 0 {
		q.roles.Peer = (q.roles.Actor + 1) % len(q.asked)
	}
}
