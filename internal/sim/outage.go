package sim

import (
	"sync/atomic"
	"time"
)

// Liveness only holds after the faults have ended. So the time of an outage does not count for the timeouts of a run.

// AllowOutage says that the faults of the scenario may prevent all progress for d from now. Clients of a service may
// wait during this time, and their timeouts start after it.
func (s *Sim) AllowOutage(d time.Duration) { storeMax(&s.outageEnd, int64(s.Now()+d)) }

// storeMax atomically sets v to the maximum of v and value.
func storeMax(v *atomic.Int64, value int64) {
	for {
		old := v.Load()
		if old >= value {
			return
		}
		if v.CompareAndSwap(old, value) {
			return
		}
	}
}

// AfterOutage extends a timeout by what remains of the allowed outage.
func (s *Sim) AfterOutage(timeout time.Duration) time.Duration {
	return timeout + max(0, time.Duration(s.outageEnd.Load())-s.Now())
}

// SinceOutage returns the time since a fault was last injected or healed. It is negative during an outage.
func (s *Sim) SinceOutage() time.Duration { return s.Now() - time.Duration(s.outageEnd.Load()) }
