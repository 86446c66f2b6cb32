package sim

import "slices"

// A Demand is something that the code under test must cope with in any run, although no action of the scenario asks
// for it. [Config.Waived] turns demands off.
type Demand string

// These are the demands.
const (
	// LimitedBandwidth means that large messages take time and wait for each other. See [Sim.SetBandwidths].
	LimitedBandwidth Demand = "limited bandwidth"
	// RepeatedSnapshots means that the service sometimes calls Snapshot with the same index again.
	RepeatedSnapshots Demand = "repeated calls of Snapshot"
	// DelayedLocks means that goroutines sometimes wait briefly before they lock a mutex.
	DelayedLocks Demand = "delayed locks"
)

// Demands lists all demands.
var Demands = []Demand{LimitedBandwidth, RepeatedSnapshots, DelayedLocks}

// Demands reports whether the run makes a demand.
func (c Config) Demands(d Demand) bool { return !slices.Contains(c.Waived, d) }
