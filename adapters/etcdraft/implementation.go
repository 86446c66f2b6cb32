package etcdraft

import (
	"time"

	"go.etcd.io/raft/v3"

	"github.com/raftcheck/raftcheck/raftiface"
)

// version is the version of the library in go.mod.
const version = "v3.7.0"

// The library counts time in ticks. Short ticks give 30 different election timeouts, from 300
// to 590 ms.
const (
	tickEvery      = 10 * time.Millisecond
	electionTicks  = 30
	heartbeatTicks = 10
)

// timing follows from the ticks. An election takes one timeout, or a few if votes are split.
// Eight of the longest timeouts fit into the limit.
var timing = raftiface.Timing{
	Election:  5 * time.Second,
	Heartbeat: heartbeatTicks * tickEvery,
}

// Implementation describes etcd's Raft without PreVote and CheckQuorum, which is the library's default. The seed
// chooses its limits and how it saves and applies entries.
func Implementation() raftiface.Implementation {
	return describe("etcd-raft", variant{})
}

// WithPreVote describes etcd's Raft with PreVote and CheckQuorum, as the etcd
// server runs it.
func WithPreVote() raftiface.Implementation {
	return describe("etcd-raft with PreVote and CheckQuorum", variant{checked: true})
}

// WithLeaseReads is like [WithPreVote], but a leader answers reads without a heartbeat until it
// notices that it has lost its quorum.
func WithLeaseReads() raftiface.Implementation {
	return describe("etcd-raft with reads by lease", variant{checked: true, reads: raft.ReadOnlyLeaseBased})
}

// A variant is a way to configure the library.
type variant struct {
	checked bool // PreVote and CheckQuorum
	reads   raft.ReadOnlyOption
}

func (v variant) features() raftiface.Features {
	return raftiface.Features{
		Snapshots: true, ReadIndex: true, Membership: true, JointConsensus: true, Learners: true, Shutdown: true,
		FollowerReads: true, PreVote: v.checked, CheckQuorum: v.checked, LeaderTransfer: v.checked,
	}
}

func describe(name string, v variant) raftiface.Implementation {
	return raftiface.Implementation{
		Name:    name,
		Version: version,
		Make: func(env raftiface.Env) (raftiface.Raft, error) {
			r, err := newRaft(env, v)
			if err != nil {
				return nil, err // not r: a nil *Raft in an interface is not nil
			}
			return r, nil
		},
		Features: v.features(),
		Options: raftiface.Options{
			Timing:     timing,
			Translate:  translate,
			Known:      v.known(),
			Efficient:  true,
			MaxMessage: 1 << 20,
		},
	}
}

// nodeID returns the library's ID of a replica. ID 0 means no replica.
func nodeID(replica int) uint64 { return uint64(replica) + 1 }

// replicaOf is the inverse of nodeID.
func replicaOf(id uint64) int { return int(id) - 1 }
