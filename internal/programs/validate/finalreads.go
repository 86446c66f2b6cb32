package validate

import (
	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/programs/workload"
)

// A Get needs a quorum, so it costs several times as much as a GetLocal. If the local copies can be compared, the final
// reads therefore rely on them, and use Get on a sample that shows whether Get agrees with the copies.
const (
	// sampledFreshKeys is about how many acknowledged fresh keys are read with Get.
	sampledFreshKeys = 50
	// sampledSharedKeys is about how many of the other keys are read with Get at every member, instead of at one.
	sampledSharedKeys = 8
)

// readFinalState reads every key of the history. There may be thousands of fresh keys, so they are divided among the
// members. Every member is asked for all other keys.
func (v *Validator) readFinalState(client *workload.Client) {
	if !client.Has(checker.Get) {
		return
	}

	members := v.cluster.MemberIDs()
	owners := rotation{servers: members}
	keys := v.workload.Pool.Keys()
	values := v.acknowledgedFreshKeys()
	hasCopies := v.isFullyReplicated() && !client.GetLocal(members[0], workload.ProbeKey).Unsupported

	var reads []keyRead
	for _, key := range keys {
		owners.advance()
		owner := []int{owners.current()}
		if !workload.IsFreshKey(key) {
			read := keyRead{key: key, getAt: members, compareAt: members}
			isSampled := client.Rand.IntN(len(keys)-len(values)) < sampledSharedKeys
			if hasCopies && !isSampled {
				read.getAt = owner
			}
			reads = append(reads, read)
			continue
		}

		value, isAcknowledged := values[key]
		if hasCopies && isAcknowledged && client.Rand.IntN(len(values)) >= sampledFreshKeys {
			// After one missing, unreadable or different copy, all remaining keys get the full check.
			hasCopies = v.confirmLocally(client, owners.current(), key, value)
			if hasCopies {
				continue
			}
		}
		reads = append(reads, keyRead{key: key, getAt: owner, compareAt: owner})
	}
	v.readBack(client, reads)
}

// confirmLocally reports whether a server's local copy has the acknowledged value of a fresh key. That is the only
// value that the key may have.
func (v *Validator) confirmLocally(client *workload.Client, server int, key, value string) bool {
	local := client.GetLocal(server, key)
	if local.Unsupported || local.Failed || local.Output.Value != value {
		return false
	}
	v.evidence.Compared++
	return true
}

// acknowledgedFreshKeys returns the values of the fresh keys whose only write was acknowledged.
func (v *Validator) acknowledgedFreshKeys() map[string]string {
	values := map[string]string{}
	for _, op := range v.workload.Pool.Recorder.History() {
		if op.Input.Kind == checker.Put && op.Outcome == checker.Done && workload.IsFreshKey(op.Input.Key) {
			values[op.Input.Key] = op.Input.Value
		}
	}
	return values
}
