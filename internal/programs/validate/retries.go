package validate

import (
	"cmp"
	"fmt"
	"sync/atomic"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/programs/workload"
	"github.com/raftcheck/raftcheck/internal/scenario"
)

// The probes in this file hold the replies to requests that a server has forwarded. They only produce a history in
// which a mistake would show, and leave the verdict to the linearizability check.

// commitsPerElection is how many commits in a row are assumed to fit into the time of an election.
const commitsPerElection = 20

// checkRetries checks [scenario.Retries].
func (v *Validator) checkRetries(client *workload.Client) {
	v.atForwarders(client, func(forwarder, other int) { v.overlapReads(client, forwarder, other) })

	for _, kind := range []checker.Kind{checker.Put, checker.Delete} {
		if !client.Has(kind) {
			continue
		}
		v.atForwarders(client, func(forwarder, other int) {
			mayRetry := v.loseReply(client, kind, forwarder, other, nil)
			if mayRetry {
				v.sim.CountGuarantee(scenario.Retries)
			}
		})
	}
}

// checkDurableRetries checks [scenario.DurableRetries].
func (v *Validator) checkDurableRetries(client *workload.Client) {
	if v.cluster.Program.DynamicQuorum { // The peers may be the whole quorum by then, and need an operator to restart.
		return
	}
	v.workload.PauseClients()
	defer v.workload.ResumeClients()

	v.atForwarders(client, func(forwarder, other int) {
		restart := func() { v.restartFromSnapshots(client, forwarder, other) }
		mayRetry := v.loseReply(client, checker.Put, forwarder, other, restart)
		if mayRetry {
			v.sim.CountGuarantee(scenario.DurableRetries)
		}
	})
}

// restartFromSnapshots gives the forwarder's peers some writes, so that they may take a snapshot, and restarts them.
func (v *Validator) restartFromSnapshots(client *workload.Client, forwarder, other int) {
	peers := v.membersExcept(forwarder)
	for _, peer := range peers { // Otherwise the forwarder's elections would interrupt the writes.
		v.sim.HoldLink(forwarder, peer)
	}
	v.fillLog(client, other)

	for _, peer := range peers {
		v.faults.Kill(peer)
		v.sim.ReleaseLink(forwarder, peer)
	}
	v.sim.RestartAll()
}

// fillLog writes at a server for a short time, during which a forwarder is unlikely to give up.
func (v *Validator) fillLog(client *workload.Client, server int) {
	const (
		maxWrites  = 100
		valueBytes = 1000
	)
	if p := v.cluster.Program; p.Generate == nil { // With a custom model, no value is ever large.
		restore := client.UseValueSize(min(valueBytes, cmp.Or(p.MaxValueSize, valueBytes)))
		defer restore()
	}

	deadline := v.sim.Now() + v.cluster.Election/4
	for i := 0; i < maxWrites && v.sim.Now() < deadline; i++ {
		if _, ok := client.DoAt(server, client.Make(checker.Put, "filler")); !ok {
			return
		}
	}
}

// atForwarders runs a probe at two servers, of which at least one is a follower.
func (v *Validator) atForwarders(client *workload.Client, probe func(forwarder, other int)) {
	members := v.cluster.MemberIDs()
	if v.cluster.FaultTolerance() <= 0 || !client.Has(checker.Get) || !client.Has(checker.Put) {
		return
	}

	order := v.sim.Rand.Perm(len(members))
	for i := range 2 {
		v.awaitFullQuorum(client)
		probe(members[order[i]], members[order[i+1]])
		v.awaitRecovery(client)
	}
}

// holdReplies holds all packets from the other servers to one server.
func (v *Validator) holdReplies(server int) (release func()) {
	peers := v.sim.Others(server)
	for _, peer := range peers {
		v.sim.HoldLink(peer, server)
	}
	return func() {
		for _, peer := range peers {
			v.sim.ReleaseLink(peer, server)
		}
	}
}

// loseReply writes at a server that does not hear its peers, and reads and overwrites the result at another. Then
// it resets the first server's connections, so that it may forward the write again. The final reads include the key.
// If the overwritten write is still pending, the optional fault beforeRetry precedes the reset.
func (v *Validator) loseReply(
	client *workload.Client, kind checker.Kind, forwarder, other int, beforeRetry func(),
) (mayRetry bool) {
	timeout := v.cluster.Election
	if beforeRetry != nil {
		timeout = v.cluster.RecoveryTime()
	}
	writer := v.workload.AddClient(timeout)
	key := fmt.Sprint("retried-", writer.ID)
	// The connections must exist before their replies are held, and a delete needs a value to remove.
	_, exists := writer.DoAt(forwarder, writer.Make(checker.Put, key))
	write := writer.Make(kind, key)

	release := v.holdReplies(forwarder)
	var hasReturned atomic.Bool
	wait := v.sim.InBackground(func() {
		writer.DoAt(forwarder, write)
		hasReturned.Store(true)
	})

	isVisible := false
	deadline := v.sim.Now() + v.cluster.Election/2
	for exists && !isVisible && !hasReturned.Load() && v.sim.Now() < deadline {
		client.Sleep(v.cluster.Election / commitsPerElection)
		seen, ok := v.workload.ShortTimeoutClient().GetFrom(other, key)
		isVisible = ok && seen.Value == write.Value
	}

	isOverwritten := false
	if isVisible {
		_, isOverwritten = client.DoAt(other, client.Make(checker.Put, key))
	}
	if beforeRetry != nil && isOverwritten && !hasReturned.Load() {
		beforeRetry()
	}

	v.faults.ResetPeerConnections(forwarder)
	wasPending := !hasReturned.Load()
	release()
	wait()
	return isOverwritten && wasPending
}

// overlapReads starts two reads at a server that does not hear its peers, and writes the key at another server in
// between. The second read is stale if it shares the result or the read index of the first.
func (v *Validator) overlapReads(client *workload.Client, forwarder, other int) {
	first := v.workload.AddClient(v.cluster.Election)
	second := v.workload.AddClient(v.cluster.Election)
	key := fmt.Sprint("overlapped-", first.ID)
	first.GetProbeKey(forwarder) // The connections must exist before their replies are held.
	second.GetProbeKey(forwarder)

	release := v.holdReplies(forwarder)
	waitForFirst := v.sim.InBackground(func() { first.GetFrom(forwarder, key) })
	client.Sleep(v.cluster.Election / commitsPerElection)

	writer := v.workload.ShortTimeoutClient()
	writer.DoAt(other, writer.Make(checker.Put, key))
	waitForSecond := v.sim.InBackground(func() { second.GetFrom(forwarder, key) })
	client.Sleep(v.cluster.Election / commitsPerElection)

	release()
	waitForFirst()
	waitForSecond()
}
