package etcdraft

import (
	"time"

	"go.etcd.io/raft/v3"

	"github.com/raftcheck/raftcheck/raftiface"
)

// configure returns the library's configuration of a replica. The first value of each limit is a production setting.
func configure(env raftiface.Env, v variant, storage raft.Storage) *raft.Config {
	c := env.Chooser
	messageSize := raftiface.Choose[uint64](c, "MaxSizePerMsg", 512<<10, 2<<10)

	// Most scripted scenarios run only once by default, so most clusters have replicas of both kinds.
	async := raftiface.Choose(c, "AsyncStorageWrites", noReplicas, allReplicas,
		evenReplicas, evenReplicas, evenReplicas, evenReplicas, oddReplicas, oddReplicas, oddReplicas, oddReplicas)
	return &raft.Config{
		ID:                        nodeID(env.Me),
		ElectionTick:              electionTicks,
		HeartbeatTick:             heartbeatTicks,
		Storage:                   storage,
		PreVote:                   v.checked,
		CheckQuorum:               v.checked,
		ReadOnlyOption:            v.reads,
		StepDownOnRemoval:         true,
		DisableProposalForwarding: raftiface.Choose(c, "DisableProposalForwarding", true, false),
		Logger:                    Logger{env.Logf},

		AsyncStorageWrites:        async.has(env.Me),
		MaxSizePerMsg:             messageSize,
		MaxInflightMsgs:           raftiface.Choose(c, "MaxInflightMsgs", 512, 2, 3, 5),
		MaxInflightBytes:          raftiface.Choose(c, "MaxInflightBytes", 0, messageSize),
		MaxCommittedSizePerReady:  raftiface.Choose[uint64](c, "MaxCommittedSizePerReady", 0, 1, 1<<10),
		MaxUncommittedEntriesSize: raftiface.Choose(c, "MaxUncommittedEntriesSize", 0, 8*messageSize),
	}
}

// A replicaSet says which replicas use an option that need not be the same in the whole cluster.
type replicaSet string

const (
	noReplicas   replicaSet = "none"
	allReplicas  replicaSet = "all"
	evenReplicas replicaSet = "even"
	oddReplicas  replicaSet = "odd"
)

func (s replicaSet) has(replica int) bool {
	if replica%2 == 0 {
		return s == allReplicas || s == evenReplicas
	}
	return s == allReplicas || s == oddReplicas
}

// options are the decisions that the library leaves to its user. They never change.
type options struct {
	changeFormat    changeFormat
	detectsFailures bool // see [Raft.detectFailures]

	sendsInvalidRequests bool // see [Raft.sendInvalidRequests]
	savesInSteps         bool // see [Raft.saveAndSend]; it has no effect with AsyncStorageWrites

	// The remaining fields are zero without AsyncStorageWrites.
	saveLag     time.Duration // the longest time that a save takes
	applyLag    time.Duration // the longest time that applying a batch of entries takes
	groupCommit bool          // one save covers all writes that are waiting
}

func chooseOptions(c raftiface.Chooser, config *raft.Config) options {
	o := options{
		changeFormat:    raftiface.Choose(c, "ConfChange", jointIfNeeded, alwaysJoint, explicitJoint, legacyIfPossible),
		detectsFailures: raftiface.Choose(c, "FailureDetector", false, true),

		sendsInvalidRequests: raftiface.Choose(c, "InvalidRequests", false, true),
		savesInSteps:         raftiface.Choose(c, "SavesInSteps", false, true),
	}
	if !config.AsyncStorageWrites {
		return o
	}

	o.groupCommit = raftiface.Choose(c, "GroupCommit", false, true)
	o.saveLag = 200 * time.Microsecond
	if o.groupCommit { // Otherwise a slow disk could not keep up with a burst of commands.
		o.saveLag = raftiface.Choose(c, "SaveLag", time.Millisecond, 10*time.Millisecond)
	}
	o.applyLag = raftiface.Choose(c, "ApplyLag", 20*time.Microsecond, time.Millisecond)
	return o
}
