package raft

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/raftiface"
)

// testServer is a single server. The test plays its peers: it receives the server's
// requests and may answer them.
type testServer struct {
	*Raft
	t       *testing.T
	store   *storage
	applied chan raftiface.ApplyMsg // buffered; messages to the service

	mu      sync.Mutex
	pending []*request
}

// request is a Call that waits for the test's reply.
type request struct {
	peer   int
	args   any
	reply  any
	answer chan bool
}

// stub is the raftiface.Peer of a testServer.
type stub struct {
	*testServer
	peer int
}

// Call checks that the state on which the request depends is saved. Then it waits
// for the test.
func (s stub) Call(method string, args, reply any) bool {
	if method != "Raft.RequestPreVote" { // a pre-vote needs no saved state
		s.requireDurable(args)
	}
	q := &request{peer: s.peer, args: args, reply: reply, answer: make(chan bool)}
	s.mu.Lock()
	s.pending = append(s.pending, q)
	s.mu.Unlock()
	select {
	case ok := <-q.answer:
		return ok
	case <-s.killed:
		return false
	}
}

func (s stub) Send(string, any) { panic("not used") }

func (s *testServer) requireDurable(args any) {
	h, log, err := decodeState(s.store.ReadRaftState(), len(s.peers))
	require.NoError(s.t, err)
	last := log.lastIndex()
	switch a := args.(type) {
	case *RequestVoteArgs:
		require.EqualValues(s.t, a.Term, h.Term, "requests votes in a term that is not saved")
		require.EqualValues(s.t, a.CandidateID, h.VotedFor, "its vote for itself is not saved")
	case *AppendEntriesArgs:
		require.EqualValues(s.t, a.Term, h.Term, "leader of a term that is not saved")
		require.LessOrEqual(s.t, a.lastNew(), last, "sends an entry that is not saved")
	case *InstallSnapshotArgs:
		require.EqualValues(s.t, a.Term, h.Term, "leader of a term that is not saved")
		require.GreaterOrEqual(s.t, int(h.Base), a.LastIncludedIndex, "sends a snapshot that is not saved")
	}
}

// savedState is a server's stable storage when it starts.
type savedState struct {
	term     int
	vote     int   // 0 means no vote, because server 0 is the one under test
	base     int   // last index in the snapshot
	baseTerm int   // term of that index
	log      []int // terms of the entries after the snapshot
}

// entries returns entries with the given terms after index prev. Entries with the
// same index and term are equal.
func entries(prev int, terms ...int) []LogEntry {
	var all []LogEntry
	for i, term := range terms {
		all = append(all, LogEntry{Term: term, Command: fmt.Sprintf("%d of term %d", prev+1+i, term)})
	}
	return all
}

// snapshotOf returns the service's state at an index.
func snapshotOf(index int) []byte { return fmt.Appendf(nil, "state as of %d", index) }

func (p savedState) storage() *storage {
	r := &Raft{persister: &storage{}, currentTerm: p.term, votedFor: p.vote}
	if p.vote == 0 {
		r.votedFor = noVote
	}
	r.log.base, r.log.baseTerm = p.base, p.baseTerm
	if p.base > 0 {
		r.snapshot = snapshotOf(p.base)
	}
	r.log.append(entries(p.base, p.log...)...)
	r.persist()
	return r.persister.(*storage)
}

// withServer runs a test in a bubble with server 0 of a cluster of the given size.
func withServer(t *testing.T, servers int, p savedState, test func(t *testing.T, s *testServer)) {
	t.Helper()
	withServerOf(t, raftiface.Features{}, raftiface.AllVoters(servers), servers, p, test)
}

// withServerOf is withServer for a server with extensions. members is the initial
// configuration.
func withServerOf(
	t *testing.T, features raftiface.Features, members raftiface.Membership, servers int, p savedState,
	test func(t *testing.T, s *testServer),
) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &testServer{t: t, store: p.storage(), applied: make(chan raftiface.ApplyMsg, 1000)}
		peers := make([]raftiface.Peer, servers)
		for i := range peers {
			peers[i] = stub{s, i}
		}
		var err error
		s.Raft, err = start(raftiface.Env{
			Peers:     peers,
			Members:   members,
			Persister: s.store,
			ApplyCh:   s.applied,
			Rand:      rand.New(rand.NewPCG(1, 2)),
			Logf:      t.Logf,
		}, extensions{features: features})
		require.NoError(t, err)
		defer s.Kill()
		test(t, s)
	})
}

// sleep lets time pass, and waits until all other goroutines are blocked.
func sleep(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// requests returns the requests to a peer since the last call.
func (s *testServer) requests(peer int) []*request {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	var to, others []*request
	for _, q := range s.pending {
		if q.peer == peer {
			to = append(to, q)
		} else {
			others = append(others, q)
		}
	}
	s.pending = others
	return to
}

// request returns the only request to a peer since the last call.
func (s *testServer) request(peer int) *request {
	s.t.Helper()
	all := s.requests(peer)
	require.Len(s.t, all, 1, "requests to server %d", peer)
	return all[0]
}

// appendEntriesTo is request for an AppendEntries.
func (s *testServer) appendEntriesTo(peer int) (*request, *AppendEntriesArgs) {
	s.t.Helper()
	q := s.request(peer)
	require.IsType(s.t, &AppendEntriesArgs{}, q.args)
	return q, q.args.(*AppendEntriesArgs)
}

func (q *request) replyVote(reply RequestVoteReply) { *q.reply.(*RequestVoteReply) = reply; q.done() }

func (q *request) replyAppend(reply AppendEntriesReply) {
	*q.reply.(*AppendEntriesReply) = reply
	q.done()
}

func (q *request) replySnapshot(reply InstallSnapshotReply) {
	*q.reply.(*InstallSnapshotReply) = reply
	q.done()
}

// accept sends a successful reply to an AppendEntries.
func (q *request) accept() {
	q.replyAppend(AppendEntriesReply{Term: q.args.(*AppendEntriesArgs).Term, Success: true})
}

func (q *request) done() {
	q.answer <- true
	synctest.Wait()
}

// awaitCandidate waits until the server is a candidate, and returns its term.
func (s *testServer) awaitCandidate() int {
	s.t.Helper()
	for range int(maxElectionTimeout / time.Millisecond) {
		if s.state().role == candidate {
			return s.state().term
		}
		sleep(time.Millisecond)
	}
	s.t.Fatal("no election within an election timeout")
	return 0
}

// elect makes the server leader and returns its term. The first heartbeats stay
// unanswered.
func (s *testServer) elect() int {
	s.t.Helper()
	term := s.awaitCandidate()
	for peer := 1; peer < s.quorum(); peer++ {
		s.request(peer).replyVote(RequestVoteReply{Term: term, VoteGranted: true})
	}
	for peer := s.quorum(); peer < len(s.peers); peer++ {
		for _, q := range s.requests(peer) {
			if _, vote := q.args.(*RequestVoteArgs); !vote {
				s.mu.Lock()
				s.pending = append(s.pending, q)
				s.mu.Unlock()
			}
		}
	}
	require.Equal(s.t, leader, s.state().role)
	return term
}

// state is a copy of a server's state.
type state struct {
	role        role
	term, vote  int
	base        int
	log         []int // terms of the entries after base
	commit      int
	electionDue time.Time
	next, match []int
}

func (s *testServer) state() state {
	r := s.Raft
	r.mu.Lock()
	defer r.mu.Unlock()
	st := state{
		role:        r.role,
		term:        r.currentTerm,
		vote:        r.votedFor,
		base:        r.log.base,
		commit:      r.commitIndex,
		electionDue: r.electionTimer.due,
	}
	for _, e := range r.log.entries {
		st.log = append(st.log, e.Term)
	}
	for _, p := range r.progress {
		st.next = append(st.next, p.nextIndex)
		st.match = append(st.match, p.matchIndex)
	}
	return st
}

// requireStored checks that the server's persistent state is saved.
func (s *testServer) requireStored() {
	s.t.Helper()
	h, log, err := decodeState(s.store.ReadRaftState(), len(s.peers))
	require.NoError(s.t, err)
	r := s.Raft
	r.mu.Lock()
	defer r.mu.Unlock()
	require.EqualValues(s.t, r.currentTerm, h.Term)
	require.EqualValues(s.t, r.votedFor, h.VotedFor)
	require.EqualValues(s.t, r.log.base, h.Base)
	require.EqualValues(s.t, r.log.baseTerm, h.BaseTerm)
	require.ElementsMatch(s.t, r.log.entries, log.entries)
	require.Equal(s.t, string(r.snapshot), string(s.store.ReadSnapshot()))
}

// These methods call the handlers and return the reply. They also check that the
// handler saved its changes.

func (s *testServer) sendRequestVote(args RequestVoteArgs) (reply RequestVoteReply) {
	s.t.Helper()
	s.RequestVote(&args, &reply)
	s.requireStored()
	return reply
}

func (s *testServer) sendAppendEntries(args AppendEntriesArgs) (reply AppendEntriesReply) {
	s.t.Helper()
	s.AppendEntries(&args, &reply)
	s.requireStored()
	return reply
}

func (s *testServer) sendInstallSnapshot(args InstallSnapshotArgs) (reply InstallSnapshotReply) {
	s.t.Helper()
	s.InstallSnapshot(&args, &reply)
	s.requireStored()
	return reply
}

// blockService blocks the apply channel until free is called.
func (s *testServer) blockService() (free func()) {
	for len(s.applied) < cap(s.applied) {
		s.applied <- raftiface.ApplyMsg{}
	}
	return func() {
		for range cap(s.applied) {
			<-s.applied
		}
	}
}

// delivered returns what the service received since the last call. "5" is the
// command at index 5, "snapshot 5" a snapshot up to index 5, and "5 voters [0 1]" a
// configuration.
func (s *testServer) delivered() []string {
	synctest.Wait()
	var got []string
	for {
		select {
		case m := <-s.applied:
			if m.SnapshotValid {
				require.Equal(s.t, string(snapshotOf(m.SnapshotIndex)), string(m.Snapshot))
				got = append(got, fmt.Sprint("snapshot ", m.SnapshotIndex))
			} else if m.MembershipValid {
				got = append(got, fmt.Sprintf("%d %v", m.MembershipIndex, m.Membership))
			} else {
				got = append(got, fmt.Sprint(m.CommandIndex))
			}
		default:
			return got
		}
	}
}
