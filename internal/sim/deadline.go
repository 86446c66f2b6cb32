package sim

import "time"

// A Deadline bounds a wait for something that every correct cluster does eventually, so missing it violates liveness.
// Unlike a plain timeout, it starts over with each chunk of a snapshot, and once for each other cause that can explain
// the delay: slow links, lost messages and backtracking. See chunks.go, congestion.go and backtracking.go.
//
// A Deadline belongs to one goroutine of the scenario.
type Deadline struct {
	sim     *Sim
	begin   time.Duration
	timeout time.Duration // as first requested
	end     time.Duration // at least begin+timeout; never decreases

	isForRole                   bool            // see NewRoleDeadline
	wasExtendedForEntries       bool            // see allowForBacktracking
	wasExtendedForHiddenEntries bool            // see assumeBacktracking
	undecided                   *undecidedDelay // nil until assumeBacktracking extends the deadline
}

// NewDeadline returns a deadline that is a timeout from now.
func (s *Sim) NewDeadline(timeout time.Duration) *Deadline {
	now := s.Now()
	return &Deadline{sim: s, begin: now, timeout: timeout, end: now + timeout}
}

// NewRoleDeadline is NewDeadline for an election or a step-down. These never wait for replication, so neither chunks
// nor backtracking extend the deadline.
func (s *Sim) NewRoleDeadline(timeout time.Duration) *Deadline {
	d := s.NewDeadline(timeout)
	d.isForRole = true
	return d
}

// Left returns the remaining time, which is not positive if the deadline was missed. When the time is up, Left makes
// the links and disks of a congested cluster fast, or ends the message loss that hinders a backtracking leader. It then
// grants the timeout again, as it does once for the entries that follow the backtracking.
func (d *Deadline) Left() time.Duration {
	now := d.sim.Now()
	// Check for new chunks first, so that a transfer in progress gets no congestion warning.
	if now >= d.end && !d.isForRole {
		d.end = max(d.end, d.sim.transferProgress(d.begin)+d.timeout)
	}
	if now >= d.end {
		// drained is when the last slow message has been delivered and saved, or 0 without congestion. It stays the
		// same once the links are fast, so a second expiry does not move the end again.
		if drained := d.sim.relieveCongestion(d.begin); drained > d.begin {
			d.end = max(d.end, drained+d.timeout)
		}
	}
	if now >= d.end && !d.isForRole {
		d.allowForBacktracking()
	}
	return d.end - now
}

// Missed reports whether the deadline has passed. Like [Deadline.Left], it may extend the deadline first.
func (d *Deadline) Missed() bool { return d.Left() <= 0 }

// Renew moves the deadline to a timeout from now, unless it is later already.
func (d *Deadline) Renew(timeout time.Duration) { d.end = max(d.end, d.sim.Now()+timeout) }

// Total returns the time from the creation of the deadline to its end, including extensions.
func (d *Deadline) Total() time.Duration { return d.end - d.begin }

// Await waits until a condition holds, and reports whether it did before the deadline.
func (d *Deadline) Await(condition func() bool) bool {
	for !d.sim.Until(d.end-d.sim.Now(), condition) {
		if d.Missed() {
			return false
		}
	}
	return true
}

// Eventually is [Sim.Until] for a condition that every correct cluster reaches. See [Deadline].
func (s *Sim) Eventually(timeout time.Duration, condition func() bool) bool {
	return s.NewDeadline(timeout).Await(condition)
}
