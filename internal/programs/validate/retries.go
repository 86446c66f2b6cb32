package validate

import (
	"fmt"
	"sync/atomic"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/programs/workload"
	"github.com/raftcheck/raftcheck/internal/scenario"
)

// checkRetries checks [scenario.Retries] at two servers, of which at least one is a follower. It only produces a
// history in which a repeated write would show, and leaves the verdict to the linearizability check.
func (v *Validator) checkRetries(client *workload.Client) {
	members := v.cluster.MemberIDs()
	if v.cluster.FaultTolerance() <= 0 || !client.Has(checker.Get) || !client.Has(checker.Put) {
		return
	}

	order := v.sim.Rand.Perm(len(members))
	for i := range 2 {
		v.awaitFullQuorum(client)
		v.loseReply(client, members[order[i]], members[order[i+1]])
		v.awaitRecovery(client)
	}
}

// loseReply writes at a server that does not hear its peers, and reads and overwrites the value at another. Then it
// resets the first server's connections, so that it may forward the write again.
func (v *Validator) loseReply(client *workload.Client, forwarder, other int) {
	writer := v.workload.AddClient(v.cluster.Election)
	key := fmt.Sprint("retried-", writer.ID)
	write := writer.Make(checker.Put, key)
	writer.PutProbeKey(forwarder) // The connections must exist before their replies are held.

	peers := v.sim.Others(forwarder)
	for _, peer := range peers {
		v.sim.HoldLink(peer, forwarder)
	}
	var hasReturned atomic.Bool
	wait := v.sim.InBackground(func() {
		writer.DoAt(forwarder, write)
		hasReturned.Store(true)
	})

	const commitsPerElection = 20
	client.Sleep(v.cluster.Election / commitsPerElection)
	seen, ok := v.workload.ShortTimeoutClient().GetFrom(other, key)
	isOverwritten := false
	if ok && seen.Value == write.Value {
		_, isOverwritten = client.DoAt(other, client.Make(checker.Put, key))
	}

	v.faults.ResetPeerConnections(forwarder)
	wasPending := !hasReturned.Load()
	for _, peer := range peers {
		v.sim.ReleaseLink(peer, forwarder)
	}
	wait()

	if isOverwritten && wasPending { // The final reads include the key.
		v.sim.CountGuarantee(scenario.Retries)
	}
}
