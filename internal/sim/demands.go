package sim

import "slices"

// A Demand is a background stress that the simulator applies without any action of the scenario. A test lists in
// [Config.Waived] the demands that its system under test need not withstand.
type Demand string

// These are the demands.
const (
	// LimitedBandwidth means that large messages take time and wait for each other. See [Sim.SetBandwidths].
	LimitedBandwidth Demand = "limited bandwidth"
	// RepeatedSnapshots means that the service sometimes calls Snapshot with the same index again.
	RepeatedSnapshots Demand = "repeated calls of Snapshot"
	// DelayedLocks means that goroutines sometimes wait briefly when they use a mutex or a channel.
	DelayedLocks Demand = "delayed locks"
	// HangingCalls means that in half of the runs of a Raft, a call to an unreachable replica takes seconds to fail.
	HangingCalls Demand = "hanging calls"
	// WholeService means that a recovered cluster must do all that it declares, and not just commit a small command.
	WholeService Demand = "whole service"
	// DiskAudit means that copies of the replicas start from earlier disks after the run. See package audit.
	DiskAudit Demand = "disk audit"
)

// Demands lists all demands.
var Demands = []Demand{LimitedBandwidth, RepeatedSnapshots, DelayedLocks, HangingCalls, WholeService, DiskAudit}

// Demands reports whether a demand applies to the run, that is, whether it is not waived.
func (c Config) Demands(d Demand) bool { return !slices.Contains(c.Waived, d) }

// Demands is [Config.Demands] for the configuration of the run.
func (s *Sim) Demands(d Demand) bool { return s.config.Demands(d) }
