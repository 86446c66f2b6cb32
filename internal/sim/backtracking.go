package sim

import (
	"fmt"
	"sync"
	"time"

	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc"
)

// A leader may backtrack by one entry per heartbeat (§5.3). The timeout for a commit allows for doing that once on a
// reliable network. No timeout is enough on a lossy one, because lost heartbeats cause elections, and each new leader
// starts over. A leader may also take as long again to send the entries. Such a Raft is slow but correct, so a
// [Deadline] that expires during backtracking gives a performance warning and starts over: once when it ends the
// message loss, and once more on a reliable network. A cluster that stays stalled after that violates liveness.

// messageLoss is the state of the network that endMessageLoss needs.
type messageLoss struct {
	mu sync.Mutex
	// isOn means that the conditions of [Sim.SetNetwork] lose messages.
	isOn bool
	// ownConditions has the links that [Sim.SetLink] has changed since then.
	ownConditions map[*labrpc.Link]labrpc.Conditions
	// endedAt is when endMessageLoss was last called, or 0.
	endedAt time.Duration
}

func (l *messageLoss) recordNetwork(c labrpc.Conditions) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isOn = c.Loss > 0
	l.ownConditions = map[*labrpc.Link]labrpc.Conditions{}
}

func (l *messageLoss) recordLink(link *labrpc.Link, c labrpc.Conditions) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isOn {
		l.ownConditions[link] = c
	}
}

func (l *messageLoss) state() (isOn bool, endedAt time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.isOn, l.endedAt
}

// allowForBacktracking extends an expired deadline if backtracking explains the delay.
func (d *Deadline) allowForBacktracking() {
	s := d.sim
	isLossy, lossEndedAt := s.loss.state()
	d.end = max(d.end, lossEndedAt+d.timeout) // A concurrent wait may have ended the loss.
	if s.Now() < d.end || d.hasAllowedBacktracking || s.HasEnded() {
		return
	}

	wasLossy := isLossy || lossEndedAt > d.begin
	isSeen := rules.Ask(s.observer, (*rules.Checker).LastBacktrack) > s.Now()-d.timeout/2
	mayBeHidden := wasLossy && rules.Ask(s.observer, (*rules.Checker).MayHideBacktracking)
	if !isSeen && !mayBeHidden {
		return
	}

	s.warnOfBacktracking(s.Now()-d.begin, wasLossy, isSeen)
	d.end = s.Now() + d.timeout
	if isLossy {
		s.endMessageLoss()
		return
	}
	s.Note("the cluster gets another %v to repair its logs", rounded(d.timeout))
	d.hasAllowedBacktracking = true
}

// warnOfBacktracking records a warning, which the result only shows if the cluster recovers.
func (s *Sim) warnOfBacktracking(stall time.Duration, wasLossy, isSeen bool) {
	what := fmt.Sprintf("the cluster stalled for %v", rounded(stall))
	if isSeen {
		what += " while its leaders lowered nextIndex step by step"
	}
	if wasLossy {
		what += ", and recovered only after raftcheck had stopped dropping messages"
	}

	advice := "a leader needs fewer steps if it skips a whole term after each rejection (§5.3)"
	if !isSeen {
		advice = "raftcheck cannot decode your AppendEntries messages, so it cannot tell whether the leaders were " +
			"stuck or were lowering nextIndex too slowly"
	}
	s.warn(s.Failure(rules.Efficiency, what, advice))
}

// endMessageLoss makes all links reliable, except those to which the scenario has given conditions of their own.
func (s *Sim) endMessageLoss() {
	s.Note("the network is reliable from now on, to let the cluster repair its logs")

	s.loss.mu.Lock()
	defer s.loss.mu.Unlock()
	s.loss.isOn = false
	s.loss.endedAt = s.Now()
	s.net.SetConditions(labrpc.Reliable)
	for link, c := range s.loss.ownConditions {
		link.SetConditions(c)
	}
}
