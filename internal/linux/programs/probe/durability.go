package probe

import (
	"fmt"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/linux/programs/workload"
	"github.com/raftcheck/raftcheck/internal/scenario"
)

// longOutage gives a program time to declare a silent peer dead, after which it must still accept writes.
const longOutage = 30 * time.Second

// checkDurability checks [scenario.Durability]. It produces a history in which a lost write would show, and leaves
// that verdict to the linearizability check.
func (p *Prober) checkDurability(client *workload.Client) {
	p.sim.ExpectGuarantee(scenario.Durability)
	if !p.canKillAfterWrite(client) {
		return
	}
	p.workload.PauseClients()
	defer p.workload.ResumeClients()

	// Each kind has its own round, because a later write could flush an earlier one. A program with few kinds still
	// needs several rounds, since each tests either the leader or a follower.
	const minRounds = 3
	kinds := kindsOfWrites(client)
	for round := range max(minRounds, len(kinds)) {
		var outage time.Duration
		if round == 0 {
			outage = longOutage
		}
		checked := p.killAfterWrite(client, kinds[round%len(kinds)], outage)
		if checked {
			p.sim.CountGuarantee(scenario.Durability)
		}
		p.awaitRecovery(client)
	}
}

// canKillAfterWrite reports whether the client can read and write, and the program's quorums are majorities.
func (p *Prober) canKillAfterWrite(client *workload.Client) bool {
	return !p.cluster.Program.DynamicQuorum && client.Has(checker.Get) && client.Has(checker.Put)
}

// quorums are two majorities that share as few servers as possible, so that the readers can only learn of a
// write from the disks of those servers.
type quorums struct {
	writers, readers []int
	shared           []int // the servers in both; not empty
	minority         []int // the members that are not writers
}

func (p *Prober) chooseQuorums() quorums {
	members := slices.Clone(p.cluster.MemberIDs())
	p.sim.Rand.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	minoritySize := p.cluster.FaultTolerance()
	majoritySize := len(members) - minoritySize
	return quorums{
		writers:  members[minoritySize:],
		readers:  members[:majoritySize],
		shared:   members[minoritySize:majoritySize],
		minority: members[:minoritySize],
	}
}

// killAfterWrite writes at one majority, kills it right after the acknowledgement, and reads at another. It reports
// whether the read was answered. outage is how long the other servers are down before the write.
func (p *Prober) killAfterWrite(client *workload.Client, kind checker.Kind, outage time.Duration) (checked bool) {
	q := p.chooseQuorums()
	writable, ok := p.killMinority(client, q, outage)
	if !ok {
		return false
	}
	key, ok := p.changeNewKey(kind, writable)
	if !ok {
		return false
	}

	p.switchToReaders(q)
	_, ok = p.readAtAny(client, q.readers, key)
	return ok
}

// switchToReaders kills the writers, and starts the readers.
func (p *Prober) switchToReaders(q quorums) {
	for _, server := range q.writers {
		p.faults.Kill(server)
	}
	for _, server := range q.readers {
		if !p.sim.IsUp(server) { // The simulator may have omitted the kill.
			p.sim.Restart(server)
		}
	}
}

// readAtAny tries the given servers in turn until one answers a read. A program may wait for all its peers when it
// starts, so no answer is required. The final reads include the key.
func (p *Prober) readAtAny(client *workload.Client, among []int, key string) (read checker.Output, ok bool) {
	targets := rotation{servers: among}
	answered := client.Retry(p.cluster.RecoveryTime(), func() bool {
		targets.advance()
		read, ok = client.GetFrom(targets.current(), key)
		return ok
	})
	return read, answered
}

// killMinority kills a minority of a cluster that has recovered, lets the outage pass, and returns a server that
// then accepts writes. The run fails if the program must tolerate losing that minority, but no server accepts a write.
func (p *Prober) killMinority(client *workload.Client, q quorums, outage time.Duration) (writable int, ok bool) {
	for _, server := range q.minority {
		p.faults.Kill(server)
	}

	allKilled := !slices.ContainsFunc(q.minority, p.sim.IsUp) // The simulator may have omitted a kill.
	allVote := p.operator.TimeUntilPromotion() <= 0           // A later promotion may lack a quorum.
	allIntact := len(p.cluster.IntactIDs()) == len(p.cluster.MemberIDs())
	mustAccept := allKilled && allVote && allIntact && p.canTolerate(q.minority)

	if outage > 0 && len(q.minority) > 0 {
		p.sim.Sleep(outage)
	}
	accepted, unmet := p.awaitWrites(client, q.writers)
	if unmet != "" && mustAccept {
		writers, minority := slices.Sorted(slices.Values(q.writers)), slices.Sorted(slices.Values(q.minority))
		p.sim.FailWith(p.diagnoseMajority(writers, minority, unmet))
	}
	return accepted.Server, unmet == ""
}

// changeNewKey creates a key at a server, and then changes it with a write of the given kind. It reports whether that
// write was acknowledged.
func (p *Prober) changeNewKey(kind checker.Kind, server int) (key string, ok bool) {
	writer := p.workload.AddClient(workload.DefaultTimeout)
	key = fmt.Sprint("durable-", writer.ID)
	write, ok := prepareWrite(writer, kind, key, server)
	if !ok {
		return "", false
	}
	_, ok = writer.DoAt(server, write)
	return key, ok
}
