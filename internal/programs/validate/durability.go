package validate

import (
	"fmt"
	"slices"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/programs/workload"
	"github.com/raftcheck/raftcheck/internal/scenario"
)

// checkDurability checks [scenario.Durability]. It only produces a history in which a lost write would show, and leaves
// the verdict to the linearizability check.
func (v *Validator) checkDurability(client *workload.Client) {
	v.sim.ExpectGuarantee(scenario.Durability)
	if v.cluster.Program.DynamicQuorum { // Its quorums need not be majorities.
		return
	}
	if !client.Has(checker.Get) || !client.Has(checker.Put) {
		return
	}
	v.workload.PauseClients()
	defer v.workload.ResumeClients()

	// Each kind has its own round, because a later write could flush an earlier one. A program with few kinds still
	// needs several rounds, since each tests either the leader or a follower.
	const minRounds = 3
	kinds := kindsOfWrites(client)
	for round := range max(minRounds, len(kinds)) {
		v.killAfterWrite(client, kinds[round%len(kinds)])
		v.awaitRecovery(client)
	}
}

// killAfterWrite writes at one majority, kills it right after the acknowledgement, and reads at another. The two share
// as few servers as possible, so that a server that has stored the write cannot cover for one that has not.
func (v *Validator) killAfterWrite(client *workload.Client, kind checker.Kind) {
	members := slices.Clone(v.cluster.MemberIDs())
	v.sim.Rand.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	minoritySize := v.cluster.FaultTolerance()
	writers := members[minoritySize:]
	readers := members[:len(members)-minoritySize]

	for _, server := range members[:minoritySize] {
		v.faults.Kill(server)
	}
	key, ok := v.changeNewKey(client, kind, writers)
	if !ok {
		return
	}
	for _, server := range writers {
		v.faults.Kill(server)
	}

	for _, server := range readers {
		if !v.sim.IsUp(server) { // The simulator may have omitted the kill.
			v.sim.Restart(server)
		}
	}

	// A program may wait for all its peers when it starts, so no answer is required. The final reads include the key.
	targets := rotation{servers: readers}
	client.Retry(v.cluster.RecoveryTime(), func() bool {
		targets.advance()
		_, answered := client.GetFrom(targets.current(), key)
		if answered {
			v.sim.CountGuarantee(scenario.Durability)
		}
		return answered
	})
}

// changeNewKey creates a key at one of the given servers, and then changes it with a write of the given kind. It
// reports whether that write was acknowledged.
func (v *Validator) changeNewKey(client *workload.Client, kind checker.Kind, among []int) (key string, ok bool) {
	accepted, unmet := v.awaitWrites(client, among)
	if unmet != "" {
		return "", false
	}

	writer := v.workload.AddClient(workload.DefaultTimeout)
	key = fmt.Sprint("durable-", writer.ID)
	write, ok := prepareWrite(writer, kind, key, accepted.Server)
	if !ok {
		return "", false
	}
	_, ok = writer.DoAt(accepted.Server, write)
	return key, ok
}
