package rules

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/raftiface"
)

const (
	// manyIgnored is how many messages in a row a replica ignores on purpose, and not because
	// a few replies were lost.
	manyIgnored = 5
	// manyRejected is how often in a row a follower rejects entries that it may never accept.
	// Most leaders find the end of the common log much sooner.
	manyRejected = 20
	// manySkipped is how many messages a leader does not send to others before it sends one to
	// a follower.
	manySkipped = 20
	// manyLeaders and shortLeadership are for clusters in which no leader stays.
	manyLeaders     = 10
	shortLeadership = 2 * time.Second
	// sameTime is how long two elections in a row may be apart if their timeouts are not random.
	sameTime = time.Millisecond
)

// Conditions are what the events of a run do not show.
type Conditions struct {
	Now       time.Duration
	Connected []bool // by replica, whether it runs and is connected
	IsSlow    []bool // by replica, whether the scenario delays its service; may be nil
	Awaited   int    // the index of a command that the replicas should apply, or 0
	// Quiet is the time of the last fault or repair.
	Quiet time.Duration
	// Heartbeat and ElectionTimeout are the longest times of a correct replica.
	Heartbeat, ElectionTimeout time.Duration
}

// Obstacles returns what the events show about a cluster that makes no progress.
func (c *Checker) Obstacles(now Conditions) (e Explanation) {
	for i, m := range c.models {
		voters := m.members.at(0).Voters
		if i > 0 && m == c.models[i-1] || c.safety == nil && len(voters) == 1 { // a single server needs no Raft
			continue
		}
		o := obstacles{Conditions: now, model: m, safety: c.safety, current: m.members.latest().members}
		o.votesUnread = c.reading.unclear&voteReplies != 0
		o.Connected = slices.Clone(now.Connected)
		for other := range o.Connected {
			o.Connected[other] = o.Connected[other] && c.models[other] == m
		}
		o.unelected = c.unelected
		o.find()
		if e.Line = cmp.Or(e.Line, o.line); e.Line == "" {
			e.Lead = cmp.Or(e.Lead, o.lead)
		}
		e.Causes, e.Kinds = append(e.Causes, o.facts...), append(e.Kinds, o.kinds...)
	}
	return e
}

// find collects the reasons for one cluster.
func (o *obstacles) find() {
	for _, finder := range []struct {
		lead string
		find func()
	}{
		{"later term", o.findLaterTerms}, {string(ElectionQuorum), o.findUnelected}, {"ignored", o.findIgnored},
		{"rejected", o.findRejected}, {"not committed", o.findNotCommitted}, {"not applied", o.findNotApplied},
		{"no stable leader", o.findShortLeaderships}, {"no leader", o.findElections},
	} {
		if finder.find(); len(o.facts) > 0 {
			o.lead = cmp.Or(o.lead, finder.lead)
		}
	}
}

// findLaterTerms finds replicas that have not adopted the term of a reply.
func (o *obstacles) findLaterTerms() {
	for i, r := range o.replicas {
		isOverdue := r.later.term > o.shown[i].Term && o.Now-r.later.at > o.ElectionTimeout/2
		if o.safety != nil && o.Connected[i] && isOverdue {
			o.add("replica %d received a reply of term %d at %.6fs, but is still in term %d. "+
				"It must adopt the later term of each reply, and become a follower (§5.1)",
				i, r.later.term, r.later.at.Seconds(), o.shown[i].Term)
		}
	}
}

// findUnelected finds replicas that say that they are leader, but have not won their election.
func (o *obstacles) findUnelected() {
	for i := range o.replicas {
		if o.leads(i) && o.safety != nil {
			o.facts = append(o.facts, o.unelected(i, o.shown[i].Term)...)
		}
	}
}

// findShortLeaderships finds out whether no leader stays.
func (o *obstacles) findShortLeaderships() {
	before, _ := slices.BinarySearch(o.elected, o.Quiet)
	n, lasted := len(o.elected)-before, o.Now-o.Quiet
	if len(o.facts) == 0 && n >= manyLeaders && lasted/time.Duration(n) < shortLeadership {
		o.add("replicas became leader %d times in %.1fs without a new fault", n, lasted.Seconds())
	}
}

// obstacles collects the reasons.
type obstacles struct {
	Conditions
	*model
	safety  *safety              // or nil
	current raftiface.Membership // the latest configuration that any replica has applied
	facts   []string
	kinds   []raftiface.FactKind // of the facts that have one

	lead, line string // see [Failure]
	hasBlamed  bool   // a fact names an assignment

	unelected   func(replica, term int) []string // see [Checker.unelected]
	votesUnread bool                             // then the model lacks votes that a candidate received
}

func (o *obstacles) add(format string, args ...any) {
	o.facts = append(o.facts, fmt.Sprintf(format, args...))
}

// addBlame adds the first blame. The other replicas usually have the same one.
func (o *obstacles) addBlame(b blame) {
	if b.fact != "" && !o.hasBlamed {
		o.facts, o.line, o.hasBlamed = append(o.facts, b.fact), b.line, true
	}
}

// mark records that a fact of a kind was found.
func (o *obstacles) mark(kind raftiface.FactKind) { o.kinds = append(o.kinds, kind) }

// leads reports whether a replica is connected and leader.
func (o *obstacles) leads(replica int) bool {
	return o.Connected[replica] && o.shown[replica].Leader
}

// applied returns the last index that a replica has applied since its start. Servers do not show it, but they apply
// what is committed.
func (o *obstacles) applied(replica int) int {
	switch r := o.replicas[replica]; {
	case o.safety == nil:
		return max(r.committed, r.received)
	case r.halted:
		return 0
	}
	return o.safety.replicas[replica].position.Index
}

// termOf returns the term of the command that was first applied at an index, or 0 if it is not known.
func (o *obstacles) termOf(index int) int {
	if o.safety != nil {
		for _, e := range o.safety.command(o.safety.applied[index].Text).accepted {
			if e.Index == index {
				return e.Term
			}
		}
	}
	return 0
}

// findIgnored finds replicas that ignore messages of an older term.
func (o *obstacles) findIgnored() {
	for from := range o.Connected {
		for by := range o.Connected {
			n, older, later := o.replicas[by].pairs[from].ignored, o.shown[from].Term, o.shown[by].Term
			if o.current.Votes(from) && o.Connected[from] && o.Connected[by] && n >= manyIgnored && older < later {
				o.add("replica %d, in term %d, did not reply to the last %d messages of replica %d, "+
					"which have an older term", by, later, n, from)
				o.markIgnored(from)
			}
		}
	}
}

// findRejected finds followers to which a leader sends nothing, and followers that reject what it sends.
func (o *obstacles) findRejected() {
	for leader := range o.Connected {
		for by := range o.Connected {
			if !o.leads(leader) || !o.Connected[by] {
				continue
			}
			silent := o.replicas[leader].pairs[by].skipped
			if leader != by && o.current.Votes(by) && silent.messages >= manySkipped &&
				o.Now-silent.since > o.ElectionTimeout {
				o.add("replica %d, the leader, sends nothing to replica %d anymore", leader, by)
				o.addBlame(o.memories[leader].blameNextIndex(by))
			}
			r := o.replicas[by].pairs[leader].rejected
			o.markRejections(by, r)
			heartbeats := !r.filled && 0 < r.last && r.last <= o.applied(by) // some Rafts reject every heartbeat
			if heartbeats || r.entries < manyRejected && r.snapshots < manyIgnored {
				continue
			}
			if r.entries == 0 {
				o.facts = append(o.facts, r.describeSnapshots(leader, by, o.applied(by)))
				o.addBlame(o.memories[leader].blameNextIndex(by))
				continue
			}
			o.addRejections(leader, by, r)
		}
	}
}

// addRejections describes a follower that rejects requests again and again. Either side can end this: the follower
// with another answer, or the leader with another request. So the facts describe both.
func (o *obstacles) addRejections(leader, follower int, r rejection) {
	applied := o.applied(follower)
	fact := fmt.Sprintf("replica %d, the leader, makes no progress with replica %d, which has rejected entries "+
		"%d times in a row, and has applied entries up to index %d", leader, follower, r.entries, applied)
	if r.snapshots > 0 {
		fact += fmt.Sprintf(". The leader has sent %d snapshots meanwhile, the last one up to index %d",
			r.snapshots, r.snapshot)
	}
	request := "the last request follows " + nameOf(r.prev)
	if r.same >= manyRejected {
		request = fmt.Sprintf("the leader has repeated the request that follows %s %d times", nameOf(r.prev), r.same)
	}
	switch term := o.termOf(r.prev.Index); {
	case r.laterTerm > 0:
		request = fmt.Sprintf("the last rejection has term %d, which is later than that of the request. "+
			"So the leader must step down (§5.1)", r.laterTerm)
	case r.prev.Index <= applied && term > 0 && r.prev.Term > 0 && term != r.prev.Term:
		request += fmt.Sprintf(". The committed entry at this index has term %d", term)
	case r.prev.Index <= applied && r.prev.Index < o.replicas[follower].snapshot():
		request += fmt.Sprintf(". Replica %d has a snapshot up to index %d", follower, o.replicas[follower].snapshot())
	}
	if r.reply != "" {
		request += ". The last reply was " + r.reply
	}
	if o.facts = append(o.facts, fact, request); r.laterTerm == 0 && r.prev.Index > applied {
		o.addBlame(o.memories[leader].blameNextIndex(follower))
	}
}

// describeSnapshots describes a leader that sends snapshots again and again.
func (r rejection) describeSnapshots(leader, follower, applied int) string {
	fact := fmt.Sprintf("replica %d, the leader, has sent %d snapshots in a row to replica %d, "+
		"the last one up to index %d", leader, r.snapshots, follower, r.snapshot)
	if applied >= r.snapshot {
		fact += fmt.Sprintf(". Replica %d has applied that snapshot, so the leader must send the entries after it (§7)",
			follower)
	}
	return fact
}

// findNotCommitted finds leaders that do not commit what a quorum has acknowledged.
func (o *obstacles) findNotCommitted() {
	for i, r := range o.replicas {
		term := o.shown[i].Term
		n := o.acknowledgedTo(term, i)
		isRecent := o.Now-r.commitTime < o.Heartbeat // its next message may show more
		if !o.leads(i) || !o.commitsShown || isRecent || n <= r.committed || n == math.MaxInt {
			continue
		}
		arrived, lost := make([]int, len(o.replicas)), []int(nil)
		for follower, sent := range o.acks[ackKind{term, false}] {
			if acked := o.replicas[follower].pairs[i].acked; acked.Term == term {
				arrived[follower] = acked.Index
			}
			if follower != i && sent >= n && arrived[follower] < n {
				lost = append(lost, follower)
			}
		}
		if !o.current.Quorum(func(voter int) bool { return voter == i || arrived[voter] >= n }) && lost != nil {
			o.add("the replicas %v have stored index %d, but their replies never reached replica %d, the leader of "+
				"term %d. It has received no other reply for this index since", lost, n, i, term)
			continue
		}
		o.add("replica %d, the leader of term %d, has received acknowledgements of a quorum up to index %d, "+
			"but its commit index is %d", i, term, n, r.committed)
		o.addBlame(o.memories[i].blameNotCommitted(o.Now, i, arrived, n))
	}
}

// findNotApplied finds replicas that do not apply what they have committed or received.
func (o *obstacles) findNotApplied() {
	highest := o.Awaited
	for i := range o.replicas {
		highest = max(highest, o.applied(i))
	}
	for i, r := range o.replicas {
		switch {
		case !o.Connected[i] || o.IsSlow != nil && o.IsSlow[i]:
		case o.applied(i) < r.received:
			o.add("replica %d has received a snapshot up to index %d, but has not sent it to its service",
				i, r.received)
		case o.applied(i) < highest && highest <= r.committed:
			o.add("replica %d has sent or accepted the commit index %d, but applied entries only up to index %d",
				i, r.committed, o.applied(i))
			o.addBlame(o.memories[i].blameNotApplied(o.Now, o.applied(i), r.committed))
		}
	}
}

// findElections describes the last elections of a cluster without a leader.
func (o *obstacles) findElections() {
	readable := slices.ContainsFunc(o.replicas, func(r *replica) bool { return r.elections[0].term > 0 })
	if !readable || o.votesUnread || slices.ContainsFunc(o.current.Members(), o.leads) {
		return
	}
	o.markMembers()
	for i := range o.Connected {
		for j := range i {
			a, b := o.replicas[i].elections, o.replicas[j].elections
			if o.Connected[i] && o.Connected[j] && a[1].term > 0 && b[1].term > 0 &&
				(a[0].at-b[0].at).Abs() < sameTime && (a[1].at-b[1].at).Abs() < sameTime {
				o.add("replicas %d and %d start their elections at the same time, so each votes for itself. "+
					"Choose each election timeout at random, also that of a candidate (§5.2)", j, i)
			}
		}
	}
	voters := slices.DeleteFunc(o.current.Members(), func(i int) bool { return !o.Connected[i] || !o.current.Votes(i) })
	slices.SortStableFunc(voters, func(a, b int) int { // a voter that waits comes first
		return cmp.Compare(o.replicas[a].elections[0].at, o.replicas[b].elections[0].at)
	})
	for _, i := range voters {
		o.findElection(i)
	}
}

// findElection describes the last election that a voter started. It ignores an election that has just begun, because
// more replies may arrive.
func (o *obstacles) findElection(voter int) {
	r := o.replicas[voter]
	e := r.elections[0]
	if e.at > o.Now-o.Heartbeat {
		e = r.elections[1]
	}
	applied := o.members.at(o.applied(voter))
	isOutdated := !applied.Equal(o.current)
	var fact string
	var timer blame
	if e.term == 0 || o.Now-e.at > o.ElectionTimeout {
		fact = fmt.Sprintf("replica %d has not requested votes since %.6fs", voter, e.at.Seconds())
		if e.term == 0 {
			fact = fmt.Sprintf("replica %d has never requested votes", voter)
		}
		switch recent := o.Now - o.ElectionTimeout/2; {
		case r.validRequest > recent || r.hasVotedSince(recent):
		case r.oldRequest > recent:
			fact += ". It only receives requests of an older term"
			timer = o.memories[voter].blameTimer(recent)
		default:
			if timer = o.memories[voter].blameTimer(recent); timer.fact == "" && e.term > 0 && r.led == e.term {
				fact += ". It won that election, and has stepped down since"
			}
		}
	} else {
		granted, refused := slices.Sorted(slices.Values(r.votesFor[e.term])), slices.Sorted(slices.Values(e.refused))
		fact = fmt.Sprintf("replica %d last started an election at %.6fs, in term %d: votes from %v, rejected by %v",
			voter, e.at.Seconds(), e.term, granted, refused)
		fact += o.describeResult(voter, e)
		if former := slices.DeleteFunc(refused, o.current.Votes); len(former) > 0 {
			fact += fmt.Sprintf("; %v are not voters anymore", former)
			if isOutdated && !o.withheldVote(voter) {
				o.mark(raftiface.FactAsksFormerVoters)
			}
		}
	}
	if r.elections[0].term == 0 && r.preVotes {
		fact += ", but has sent pre-votes"
	}
	if isOutdated {
		fact += fmt.Sprintf("; the members are %v, but the last configuration that it applied is %v",
			o.current, applied)
	}
	o.facts = append(o.facts, fact)
	o.addBlame(timer)
}

// describeResult returns a sentence if a candidate had to win an election, or a voter had to vote for it.
func (o *obstacles) describeResult(candidate int, e election) string {
	if o.safety != nil && o.shown[candidate] == (State{Term: e.term}) && o.leaders[e.term] == nil &&
		len(o.replicas[candidate].votesFor[e.term]) > 0 && o.missingVotes(candidate, e.term) == "" {
		return ". That is a quorum, but it did not become leader"
	}
	for _, i := range slices.Sorted(slices.Values(e.refused)) {
		r := o.replicas[i]
		request := r.asked[ballot{e.term, candidate}]
		_, hasVoted := r.votes[e.term]
		showsLog := r.elections[0].term > max(r.led, r.leaderTerm) // its log has not changed since its own requests
		if request != nil && !hasVoted && showsLog && r.highest.term == e.term && !isAfter(r.has.entry, request.Last) {
			return fmt.Sprintf(". But replica %d has not voted in this term, and its log is not more up-to-date. "+
				"So it must grant its vote (Figure 2, RequestVote)", i)
		}
	}
	return ""
}
