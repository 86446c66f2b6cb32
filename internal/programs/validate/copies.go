package validate

import (
	"fmt"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/internal/programs/workload"
	"github.com/raftcheck/raftcheck/internal/rules"
)

// checkLoadedKeys reads back a few evenly spaced keys of the latest load, including the first and the last.
func (v *Validator) checkLoadedKeys(client *workload.Client) {
	const samples = 4
	loaded := v.workload.TakeLoadedKeys()

	var keys []string
	if len(loaded) > 0 {
		for i := range samples {
			keys = append(keys, loaded[i*(len(loaded)-1)/(samples-1)])
		}
	}
	v.readBack(client, func(int) []string { return keys })
}

// finalKeysFor returns the keys to read from a server at the end of the run. There may be thousands of fresh keys, so
// they are divided among the members. Every member gets all other keys.
func (v *Validator) finalKeysFor(server int) []string {
	if server == clients.AnyServer {
		return v.workload.Pool.Keys()
	}

	var keys []string
	owners := rotation{servers: v.cluster.MemberIDs()}
	for _, key := range v.workload.Pool.Keys() {
		if workload.IsFreshKey(key) {
			owners.advance()
			if owners.current() != server {
				continue
			}
		}
		keys = append(keys, key)
	}
	return keys
}

// readBack reads keys from each server, and compares the local copies with the results. All faults must be healed, and
// no other client may write these keys.
func (v *Validator) readBack(client *workload.Client, keysFor func(server int) []string) {
	if !client.Has(checker.Get) {
		return
	}

	targets := v.cluster.MemberIDs()
	if !v.allServersAnswer {
		targets = []int{clients.AnyServer}
	}
	for _, server := range targets {
		if key, ok := client.ReadEach(keysFor(server), server, v.timeout()); !ok {
			v.failUnansweredRead(server, key)
		}
	}
	v.compareCopies(client, keysFor)
}

func (v *Validator) failUnansweredRead(server int, key string) {
	who := fmt.Sprintf("server %d has not", server)
	if server == clients.AnyServer {
		who = "no server has"
	}
	v.failLiveness("%s answered a read of key %s within %v after the faults stopped", who, key, v.timeout())
}

// compareCopies checks Equal Copies for keys that the client has just read.
func (v *Validator) compareCopies(client *workload.Client, keysFor func(server int) []string) {
	members := v.cluster.MemberIDs()
	if copies := v.cluster.Program.ReplicationFactor; 0 < copies && copies < len(members) {
		return // It is unknown which servers store a key.
	}

	for _, server := range members {
		for _, key := range keysFor(server) {
			supported := v.compareCopy(client, server, key)
			if !supported {
				return
			}
		}
	}
}

// compareCopy waits until a server's local copy of a key has the value that Get returns. It returns false if the
// connection has no GetLocal.
func (v *Validator) compareCopy(client *workload.Client, server int, key string) (supported bool) {
	want := client.Seen(key)
	local := client.GetLocal(server, key)
	isSettled := func() bool { return local.Unsupported || (!local.Failed && local.Output.Value == want) }

	wasReread := false
	if !isSettled() {
		// A write with an unknown outcome may take effect even now, so each further attempt repeats the Get.
		client.Retry(v.timeout(), func() bool {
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
			v.evidence.Compared++
		}
	case !wasReread:
		v.failUnansweredRead(clients.AnyServer, key)
	case local.Failed:
		v.failLiveness("server %d has not answered GetLocal of key %s within %v after the faults stopped",
			server, key, v.timeout())
	default:
		what := fmt.Sprintf("the own copy of server %d has %q for key %s, but Get returns %q. One of them is "+
			"wrong: they have differed for %v without a fault", server, local.Output.Value, key, want, v.timeout())
		v.divergedServer = v.cluster.Servers[server]
		v.sim.Fail(rules.EqualCopies, what, v.divergedServer.QuoteLog(v.sim.Now()))
	}
	return true
}
