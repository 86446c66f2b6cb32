package probe

import (
	"fmt"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/linux/programs/workload"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/internal/sim/clients"
)

// checkRecentKeys reads back fresh keys that were written since the last probe. It cannot wait for the final reads,
// because a later snapshot would fix a wrong copy. It samples a few evenly spaced keys of the loads, including the
// first and the last.
func (p *Prober) checkRecentKeys(client *workload.Client) {
	const samples = 4
	members := p.cluster.MemberIDs()

	var reads []keyRead
	for i, key := range p.workload.TakeRecentKeys() {
		reads = append(reads, keyRead{key: key, getAt: []int{members[i%len(members)]}, compareAt: members})
	}
	loaded := p.workload.TakeLoadedKeys()
	for i := 0; i < samples && len(loaded) > 0; i++ {
		key := loaded[i*(len(loaded)-1)/(samples-1)]
		reads = append(reads, keyRead{key: key, getAt: members, compareAt: members})
	}

	if len(reads) > 0 && client.Has(checker.Get) {
		p.workload.PauseClients() // Their writes could cause such a snapshot.
		p.readBack(client, reads)
	}
}

// A keyRead says at which servers a key is read.
type keyRead struct {
	key       string
	getAt     []int // not empty
	compareAt []int
}

// readBack reads keys with Get, and compares the local copies with the results. All faults must be healed, and no other
// client may write these keys.
func (p *Prober) readBack(client *workload.Client, reads []keyRead) {
	for _, read := range reads {
		targets := read.getAt
		if !p.allServersAnswer {
			targets = []int{clients.AnyServer}
		}
		for _, server := range targets {
			if _, ok := client.ReadEach([]string{read.key}, server, p.timeout()); !ok {
				p.failUnansweredRead(server, read.key)
			}
		}
	}

	if p.isFullyReplicated() {
		p.compareCopies(client, reads)
	}
}

// isFullyReplicated reports whether every member stores every key. Otherwise it is unknown which servers have a copy.
func (p *Prober) isFullyReplicated() bool {
	copies := p.cluster.Program.ReplicationFactor
	return copies == 0 || copies >= len(p.cluster.MemberIDs())
}

func (p *Prober) failUnansweredRead(server int, key string) {
	who := fmt.Sprintf("server %d has not", server)
	if server == clients.AnyServer {
		who = "no server has"
	}
	p.FailLiveness("%s answered a read of key %s within %v after the faults stopped", who, key, p.timeout())
}

// compareCopies checks Equal Copies for keys that the client has just read.
func (p *Prober) compareCopies(client *workload.Client, reads []keyRead) {
	for _, read := range reads {
		for _, server := range read.compareAt {
			supported := p.compareCopy(client, server, read.key)
			if !supported {
				return
			}
		}
	}
}

// compareCopy waits until a server's local copy of a key has the value that Get returns. It returns false if the
// connection has no GetLocal.
func (p *Prober) compareCopy(client *workload.Client, server int, key string) (supported bool) {
	want := client.Seen(key)
	local := client.GetLocal(server, key)
	isSettled := func() bool { return local.Unsupported || (!local.Failed && local.Output.Value == want) }

	wasReread := false
	if !isSettled() {
		// A write with an unknown outcome may take effect even now, so each further attempt repeats the Get.
		client.Retry(p.timeout(), func() bool {
			output, ok := client.Get(key)
			if !ok {
				return false
			}
			wasReread = true
			want = output.Value
			local = client.GetLocal(server, key)
			return isSettled()
		})
	}

	switch {
	case local.Unsupported:
		return false
	case isSettled():
		if want != "" { // Even an empty copy agrees about a key that does not exist.
			p.observed.Evidence.Compared++
		}
	case !wasReread:
		p.failUnansweredRead(clients.AnyServer, key)
	case local.Failed:
		p.FailLiveness("server %d did not answer %s of key %s within %v after the faults stopped",
			server, p.cluster.Program.NameOf("GetLocal"), key, p.timeout())
	default:
		what := sim.Sprintf("the local copy on server %d has %q for key %s, but %s returns %q. One of them is "+
			"wrong: they have differed for %v without a fault",
			server, local.Output.Value, key, p.cluster.Program.NameOf("Get"), want, p.timeout())
		p.observed.DivergedServer = p.cluster.Servers[server]
		p.sim.Fail(outcome.EqualCopies, what, p.observed.DivergedServer.QuoteLog(p.sim.Now()))
	}
	return true
}
