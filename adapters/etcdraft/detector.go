package etcdraft

import (
	"fmt"

	"go.etcd.io/raft/v3"
)

// suspectTicks is how long a peer must be silent to count as failed. It is a little less than an election timeout.
const suspectTicks = electionTicks - heartbeatTicks/2

// detectFailures tells the library about peers that have gone silent, as an application with its own failure detector
// would. It runs on each tick. The caller holds r.mu.
func (r *Raft) detectFailures() {
	for peer := range r.silentTicks {
		r.silentTicks[peer]++
		id := nodeID(peer)
		if id == r.config.ID || r.silentTicks[peer] != suspectTicks {
			continue
		}

		r.node.ReportUnreachable(id)
		// The library documents that ForgetLeader is incompatible with leases.
		if r.node.BasicStatus().Lead == id && r.config.ReadOnlyOption != raft.ReadOnlyLeaseBased {
			r.forgetLeader()
		}
	}
}

// forgetLeader lets a follower grant votes before its election timeout. Raft is correct without that, so no suite
// would notice if the call had no effect, and the adapter checks the result itself.
func (r *Raft) forgetLeader() {
	must(r.node.ForgetLeader())
	if lead := r.node.BasicStatus().Lead; lead != raft.None {
		panic(fmt.Sprintf("etcdraft: the leader is still replica %d after ForgetLeader", replicaOf(lead)))
	}
}
