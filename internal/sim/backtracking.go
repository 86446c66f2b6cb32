package sim

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc"
)

// A leader may search a follower's log by going back one entry per heartbeat (§5.3). The timeout for a commit allows
// for one such search on a reliable network. No timeout is enough on a lossy one, because lost heartbeats cause
// elections, and each new leader starts over. When a [Deadline] expires in that state, the simulator records a warning
// and makes the network reliable. A cluster that stays stalled after that violates liveness.

// messageLoss is the state of the network that relieveBacktracking needs.
type messageLoss struct {
	isUniform  atomic.Bool  // All links lose messages, and none has conditions of its own.
	relievedAt atomic.Int64 // when relieveBacktracking last ended the loss, or 0
}

// allowForBacktracking extends an expired deadline if a log search explains the delay. The entries can take as long to
// send as the search did, so on any network, the timeout also starts over once from the search's latest step.
func (d *Deadline) allowForBacktracking() {
	relievedAt := d.sim.relieveBacktracking(d.begin)
	d.end = max(d.end, relievedAt+d.timeout)
	if d.sim.Now() < d.end || d.hasAllowedSearch || d.sim.HasEnded() {
		return
	}

	lastStep := rules.Ask(d.sim.observer, (*rules.Checker).LastBacktrack)
	if lastStep+d.timeout > d.end {
		d.end = lastStep + d.timeout
		d.hasAllowedSearch = true
	}
}

// relieveBacktracking is called when a wait that began at the given time has expired. If a leader was still
// backtracking on a lossy network, it warns, and makes the network reliable. It returns the time at which it last did
// so, or 0.
func (s *Sim) relieveBacktracking(begin time.Duration) (relievedAt time.Duration) {
	if !s.loss.isUniform.Load() || s.HasEnded() || !s.hasBacktrackedLately(begin) {
		return time.Duration(s.loss.relievedAt.Load())
	}

	s.warn(s.Failure(rules.Efficiency, fmt.Sprintf("the cluster stalled for %v while its leaders lowered nextIndex "+
		"step by step, and recovered only after raftcheck had stopped dropping messages. To be faster, a leader can "+
		"retry as soon as it gets a rejection, and skip a whole term each time (§5.3)", rounded(s.Now()-begin))))

	s.Note("the network is reliable from now on, because the leader backtracks too slowly")
	s.loss.relievedAt.Store(int64(s.Now()))
	s.setAllLinks(labrpc.Reliable)
	return s.Now()
}

// hasBacktrackedLately reports whether a leader has backtracked in the second half of a wait that ends now.
func (s *Sim) hasBacktrackedLately(begin time.Duration) bool {
	return rules.Ask(s.observer, (*rules.Checker).LastBacktrack) > (begin+s.Now())/2
}
