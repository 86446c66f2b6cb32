package machine

import "time"

// A clock has the monotonic clock and the wall clock of a machine. Both have the same speed.
type clock struct {
	since           time.Duration // the virtual time of the last change
	monotonic, wall int64         // at that time, in nanoseconds
	percent         int64         // of the true speed
}

// read returns what both clocks show at a virtual time.
func (c *clock) read(now time.Duration) (monotonic, wall int64) {
	passed := int64(now-c.since) * c.percent / 100
	return c.monotonic + passed, c.wall + passed
}

// never is after the end of any run.
const never = 1000 * time.Hour

// when returns the virtual time at which the monotonic clock shows a value. Timers after the end of any run are due
// then.
func (c *clock) when(monotonic int64) time.Duration {
	return c.since + time.Duration((min(monotonic-c.monotonic, int64(never))*100+c.percent-1)/c.percent)
}

// change moves the wall clock, and sets the speed from now on.
func (c *clock) change(now, jump time.Duration, percent int64) {
	monotonic, wall := c.read(now)
	*c = clock{now, monotonic, wall + int64(jump), percent}
}

// boot sets the monotonic clock to where it is when a process starts.
func (c *clock) boot(now time.Duration) {
	c.change(now, 0, c.percent)
	c.monotonic = int64(time.Second)
}
