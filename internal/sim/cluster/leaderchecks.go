package cluster

import (
	"fmt"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A StateFunc asks a replica for its term and role. ok is false if it cannot answer, for example because it is down.
type StateFunc func(replica int) (term int, isLeader, ok bool)

// Leaders has the checks of elections that need only the terms and roles that the replicas report.
type Leaders struct {
	sim   *sim.Sim
	state StateFunc
	grace time.Duration
}

// NewLeaders returns checks that wait for an election timeout and some more time.
func NewLeaders(s *sim.Sim, state StateFunc, grace time.Duration) *Leaders {
	return &Leaders{s, state, grace}
}

func (l *Leaders) timeout() time.Duration { return l.sim.ElectionTimeout() + l.grace }

// NewestLeader returns the leader with the highest term among the given replicas, and that term. It returns -1 if
// none is leader.
func (l *Leaders) NewestLeader(among []int) (leader, term int) {
	leader = -1
	for _, i := range among {
		if t, leads, _ := l.state(i); leads && (leader < 0 || t > term) {
			leader = i
			term = t
		}
	}
	l.sim.StopIfFailed()
	return leader, term
}

// CheckOneLeader waits until one of the connected replicas, or of the given ones, is leader, and
// returns it. If several are, it returns the one with the highest term.
func (l *Leaders) CheckOneLeader(among ...int) (leader int) {
	const beforeAllTerms = -1
	return l.CheckLeaderAfter(beforeAllTerms, among...)
}

// CheckLeaderAfter is CheckOneLeader for a leader of a later term than the given one. The former
// leader may not know yet that its term is over.
func (l *Leaders) CheckLeaderAfter(term int, among ...int) (leader int) {
	if len(among) == 0 {
		among = l.sim.AllConnected()
	}

	found := l.sim.NewRoleDeadline(l.sim.AfterOutage(l.timeout())).Await(func() bool {
		newest, newestTerm := l.NewestLeader(among)
		leader = newest
		return newest >= 0 && newestTerm > term
	})
	if !found {
		later := ""
		if term >= 0 {
			later = fmt.Sprintf(" in a term after %d", term)
		}
		what := sim.Sprintf("replicas %v, which can all reach each other, did not elect a leader%s within %v",
			among, later, l.timeout())
		f := l.sim.Failure(outcome.ElectionLiveness, what, l.describeStates(among))
		l.sim.FailBecause(f, l.sim.Obstacles(among...))
	}
	return leader
}

// CheckNoLeader checks for the time of an election that none of the connected replicas, or of the
// given ones, becomes leader. A replica that is leader already may remain leader, because it may not
// know that its term is over.
func (l *Leaders) CheckNoLeader(among ...int) {
	if len(among) == 0 {
		among = l.sim.AllConnected()
	}
	_, initialTerm := l.NewestLeader(among)
	l.sim.Until(l.sim.Election(), func() bool {
		leader, term := l.NewestLeader(among)
		if leader >= 0 && term > initialTerm {
			what := fmt.Sprintf("replica %d says it is leader of term %d, "+
				"but only %v of %d replicas can reach each other", leader, term, among, l.sim.Size())
			if members := l.sim.Members(); !members.Equal(raftiface.AllVoters(l.sim.Size())) {
				what += fmt.Sprintf(", and the latest applied configuration is %v", members)
			}
			l.sim.Fail(outcome.ElectionQuorum, what)
		}
		return false
	})
}

// CheckTerms waits until all connected replicas are in the same term, and returns it.
func (l *Leaders) CheckTerms() (term int) {
	among := l.sim.AllConnected()
	agree := l.sim.Until(l.timeout(), func() bool {
		terms := map[int]bool{}
		for _, i := range among {
			if shown, _, ok := l.state(i); ok {
				term = shown
				terms[term] = true
			}
		}
		return len(terms) == 1
	})
	if !agree {
		what := sim.Sprintf("the connected replicas did not agree on a term within %v", l.timeout())
		l.sim.Fail(outcome.ElectionLiveness, what, l.describeStates(among))
	}
	return term
}

// describeStates lists the terms and roles of the running replicas among the given ones, for a failure message.
func (l *Leaders) describeStates(among []int) string {
	var states []string
	for _, i := range among {
		term, isLeader, ok := l.state(i)
		if !ok {
			continue
		}
		if isLeader {
			states = append(states, fmt.Sprintf("replica %d is leader of term %d", i, term))
		} else {
			states = append(states, fmt.Sprintf("replica %d is in term %d", i, term))
		}
	}
	return strings.Join(states, ", ")
}
