//go:build ignore

package runtime

// requestsToYield is how many requests for preemption a time slice in a bubble ignores.
const requestsToYield = 10

// A timeSlice is the time in which the schedtick of a processor stays the same.
type timeSlice struct {
	schedtick uint32
	requests  int // the preemption requests received during the slice
}

// continueSlice is called on the system stack when a goroutine is preempted. If the goroutine continues,
// continueSlice does not return.
//
// The monitor thread asks for preemption after a second of real time, and then every 10 ms. On a busy machine, the
// thread may have waited for that whole second. A goroutine receives a request only while it runs. So many requests
// show that it has really computed for long.
func continueSlice(gp *g) {
	pp := gp.m.p.ptr()
	if gp.bubble == nil || sched.gcwaiting.Load() || pp.runSafePointFn != 0 {
		return
	}
	s := &pp.sysmontick.slice
	if s.schedtick != pp.schedtick {
		*s = timeSlice{schedtick: pp.schedtick}
	}
	s.requests++
	if s.requests <= requestsToYield {
		// as in execute
		gp.preempt = false
		gp.syncSafePoint = false
		gp.stackguard0 = gp.stack.lo + stackGuard
		gogo(&gp.sched)
	}
}

// joinGlobalQueue appends a goroutine to the global run queue if that is not empty or the local queue is full, and
// reports whether it has done so. With one P, the two queues thus form a single FIFO queue.
//
// The global queue holds the goroutines that called Gosched or did not fit into the local queue. Unmodified Go takes
// one of them at every 61st time slice. That count includes the watchdog and earlier runs, so the order of goroutines
// would vary.
func joinGlobalQueue(pp *p, gp *g) bool {
	if gomaxprocs > 1 || sched.runq.empty() && pp.runqtail-pp.runqhead < uint32(len(pp.runq)) {
		return false
	}
	lock(&sched.lock)
	globrunqput(gp)
	unlock(&sched.lock)
	return true
}
