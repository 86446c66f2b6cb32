package rules

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// These tests play failures in which the trace resembles a known mechanism, although another bug is to blame.

func hasFact(r *Result, kind raftiface.FactKind) bool {
	return slices.Contains(r.ExplainMechanisms().Kinds, kind)
}

// acceptCommand lets a leader accept a command as the given entry.
func (s *script) acceptCommand(leader int, as Entry) {
	e := s.add(trace.Accepted, leader, -1, nil)
	e.Index = as.Index
	e.Term = as.Term
	e.Text = nameOf(as)
}

// blockPipeline lets a follower accept a request of replica 0 in term 1, and reject two pipelined ones.
func (s *script) blockPipeline(follower int) {
	s.request(0, follower, appendEntries(1, Entry{}, 1, 1), yes(1))
	s.request(0, follower, appendEntries(1, entry(2, 1), 1, 1), no(1))
	s.request(0, follower, appendEntries(1, entry(3, 1), 1, 1), no(1))
}

func TestNonVotersMustBeKnownToTheReader(t *testing.T) {
	holds := func(asked int, isRefused bool) bool {
		s := elected()
		s.elect(1, 2, entry(1, 1), 2, 3)
		s.request(1, 2, bareHeartbeat(2), yes(2))
		s.acceptCommand(1, entry(1, 2))
		missed := s.add(trace.Applied, 1, -1, nil)
		missed.Index = 1
		missed.Text = nameOf(entry(1, 2))

		s.add(trace.Asked, asked, -1, nil).Members = new(raftiface.AllVoters(3).WithLearner(4))
		if isRefused {
			s.add(trace.Refused, asked, -1, nil)
		}

		begin := s.at + 1
		s.request(0, 4, bareHeartbeat(1), yes(1))
		s.add(trace.Read, 0, -1, nil).Since = begin
		return hasFact(s.failing(ReadIndex), raftiface.FactCountsNonVoters)
	}
	assert.True(t, holds(0, false))
	assert.False(t, holds(0, true), "the reader has refused the change")
	assert.False(t, holds(1, false), "only its successor knows of the change")
}

func TestRevertedMembersEndWithARestart(t *testing.T) {
	holds := func(afterSnapshot ...trace.Kind) bool {
		s := elected()
		smaller := raftiface.AllVoters(4)
		s.add(trace.Asked, 0, -1, nil).Members = &smaller
		for follower := 1; follower <= 4; follower++ {
			s.request(0, follower, appendEntries(1, Entry{}, 0, 1, 1), yes(1))
		}
		s.request(0, 4, installSnapshot(1, entry(1, 1)), yes(1))
		for _, kind := range afterSnapshot {
			s.add(kind, 4, -1, nil).Index = 2
		}

		removal := s.add(trace.Configured, 4, -1, nil)
		removal.Index = 2
		removal.Members = &smaller
		s.elect(4, 2, entry(2, 1), 1, 2)
		s.add(trace.Sent, 4, 1, bareHeartbeat(2))
		return hasFact(s.failing(ElectionQuorum), raftiface.FactSnapshotRevertsMembers)
	}
	assert.True(t, holds())
	assert.True(t, holds(trace.Compacted, trace.Halted, trace.Booted), "its own snapshot has the old members")
	assert.False(t, holds(trace.Halted, trace.Booted), "it has read its log again")
	assert.False(t, holds(trace.Compacted, trace.Halted, trace.Wiped, trace.Booted), "that snapshot is gone")
}

func TestRetryIsNotAPipeline(t *testing.T) {
	holds := func(hasAccepted bool, rejected ...*trace.Message) bool {
		s := elected()
		s.showState(0, 1, true)
		if hasAccepted {
			s.request(0, 2, appendEntries(1, Entry{}, 1, 1), yes(1))
		}
		for _, request := range rejected {
			s.request(0, 2, request, no(1))
		}
		s.at += time.Minute
		s.request(0, 2, bareHeartbeat(1), yes(1))
		return hasFact(s.failing(CatchUpLiveness), raftiface.FactStopsAfterRejection)
	}
	after := func(index int) *trace.Message { return appendEntries(1, entry(index, 1), 1, 1) }
	assert.True(t, holds(true, after(2), after(3)))
	assert.False(t, holds(true, after(2), after(2)), "the leader has repeated the request")
	assert.False(t, holds(true, after(2), after(9)), "the leader has skipped entries")
	assert.False(t, holds(false, after(2), after(3)), "the leader was still looking for a matching entry")
}

func TestBlockedPipelineMustPreventEveryQuorum(t *testing.T) {
	holds := func(blocked, crashed, isolated []int) bool {
		s := elected()
		for _, follower := range blocked {
			s.showState(follower, 1, false)
			s.blockPipeline(follower)
		}
		for _, replica := range crashed {
			s.add(trace.Halted, replica, -1, nil)
		}
		for _, replica := range isolated {
			for other := range replica {
				s.add(trace.LinkChanged, replica, other, nil).Text = labrpc.LinkCut
			}
		}

		s.showState(0, 1, false)
		s.at += time.Minute
		for _, follower := range blocked {
			s.request(0, follower, bareHeartbeat(1), yes(1))
		}
		return hasFact(s.failing(ElectionLiveness), raftiface.FactStopsAfterRejection)
	}
	assert.True(t, holds([]int{2, 3, 4}, nil, nil))
	assert.True(t, holds([]int{2}, []int{3}, []int{4}))
	assert.False(t, holds(nil, []int{3}, []int{4}))
	assert.False(t, holds([]int{2}, []int{3}, nil), "three of five voters are free to elect a leader")
}

func TestBlockedPipelineCoversOnlyItsOwnHeartbeats(t *testing.T) {
	s := elected()
	s.blockPipeline(2)
	s.showState(0, 2, true)
	s.at += time.Minute
	for follower := 1; follower <= 4; follower++ {
		s.request(0, follower, bareHeartbeat(1), no(2))
	}

	for excess, want := range map[int]bool{1: true, 2: false} {
		r := s.failing(Efficiency)
		r.Failure.Excess = excess
		assert.Equal(t, want, hasFact(r, raftiface.FactStopsAfterRejection), "excess of %d", excess)
	}
}

func TestFormerLeaderMustAcceptEntriesAfterItsOwn(t *testing.T) {
	isUnjustified := func(meanwhile func(*script)) bool {
		s := elected()
		s.acceptCommand(0, entry(2, 1))
		s.request(0, 1, appendEntries(1, entry(1, 1), 1, 1), yes(1))
		s.elect(1, 2, entry(2, 1), 2, 3)
		meanwhile(s)
		s.request(1, 0, appendEntries(2, entry(2, 1), 1, 2), no(2))

		r := s.failing(CatchUpLiveness)
		assert.Nil(t, r.Rules.First)
		return r.Rules.models[0].hasUnjustifiedRejection()
	}
	assert.True(t, isUnjustified(func(*script) {}))

	for name, meanwhile := range map[string]func(*script){
		"an unsent command": func(s *script) { s.acceptCommand(0, entry(3, 1)) },
		"an unsent change":  func(s *script) { s.add(trace.Asked, 0, -1, nil).Members = new(raftiface.AllVoters(4)) },
		"an election":       func(s *script) { s.add(trace.Sent, 0, 4, requestVote(2, entry(2, 1))) },
		"a crash":           func(s *script) { s.restart(0) },
		"later entries":     func(s *script) { s.request(1, 0, appendEntries(2, entry(2, 1), 1, 2), yes(2)) },
		"another request":   func(s *script) { s.request(1, 0, appendEntries(2, entry(2, 1), 1, 2), nil) },
	} {
		assert.False(t, isUnjustified(meanwhile), "the log may end elsewhere after %s", name)
	}
}
