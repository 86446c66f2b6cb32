package programs

import (
	"cmp"
	"fmt"
	"time"

	"github.com/raftcheck/raftcheck/internal/machine"
	"github.com/raftcheck/raftcheck/internal/rules"
)

// A recovery is the time from a crash of a server until one of its processes has started.
type recovery struct {
	server  int
	after   string // the crash, for people; "" outside of a recovery
	since   time.Duration
	failure *rules.Failure // nil unless the latest process that has ended did so by itself, at its start
}

// isStarting reports whether the latest process is young, and has not answered a client. The caller holds the lock.
func (c *Programs) isStarting(s *server) bool {
	return s.answeredAt < s.startedAt && c.Now()-s.startedAt <= c.timing.Election
}

// noteCrash follows the recovery of a server whose process ends. The caller holds the lock.
func (c *Programs) noteCrash(s *server) {
	if !c.isStarting(s) {
		s.recovery = recovery{}
	}
	switch r := &s.recovery; {
	case !s.isKilled:
		r.after, r.since = "a power loss", cmp.Or(r.since, c.Now())
	case !s.hasExited && r.after == "":
		r.after, r.since = "a kill", c.Now()
	}
}

// noteExit records the failure of a server that has exited, if that was at a start after a crash. A panic keeps its
// property, because its place says more.
func (c *Programs) noteExit(server int, exit machine.Exit) {
	s, f := c.servers[server], c.failureOf("its process", c.lastLines(server, c.Now()), exit)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hasExited, s.recovery.failure = true, nil
	isOwn := f.Property == rules.ServerError && !f.External || f.Property == rules.NoPanic
	if !isOwn || exit.DiskFailed || s.isStopping || s.mayExit || s.recovery.after == "" || !c.isStarting(s) {
		return
	}
	f.Anomaly = "does not start after " + s.recovery.after
	f.What[0] = fmt.Sprintf("server %d %s: %s", server, f.Anomaly, f.What[0])
	if f.Property == rules.ServerError {
		f.Property = rules.Recovery
	}
	s.recovery.server, s.recovery.failure = server, &f
}

// reportRecovery fails the run if the latest start of a server after a crash has failed.
func (c *Programs) reportRecovery(server int) {
	s, r := c.servers[server], recovery{}
	s.update(func() {
		if s.hasExited || c.isStarting(s) {
			r = s.recovery
		}
	})
	if r.failure != nil {
		c.failedRecovery.CompareAndSwap(nil, &r)
		c.Report(*r.failure)
	}
}
