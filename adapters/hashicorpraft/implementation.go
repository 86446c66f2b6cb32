package hashicorpraft

import (
	"math"
	"time"

	"github.com/hashicorp/raft"

	"github.com/raftcheck/raftcheck/raftiface"
)

// Implementation describes the library with its defaults, which include pre-vote.
func Implementation() raftiface.Implementation {
	return raftiface.Implementation{
		Name: "hashicorp/raft", Version: version(),
		Make: maker(func(*raft.Config) {}),
		Features: raftiface.Features{
			Snapshots: true, PreVote: true, CheckQuorum: true, ReadIndex: true, LeaderTransfer: true,
			Membership: true, Learners: true, Shutdown: true,
		},
		Options: raftiface.Options{
			Timing:        raftiface.Timing{Election: 5 * time.Second, Heartbeat: 100 * time.Millisecond},
			UnlockedSaves: true,
			Efficient:     true,
			Known:         known,
		},
	}
}

// WithoutPreVote describes the library with pre-vote disabled.
func WithoutPreVote() raftiface.Implementation {
	impl := Implementation()
	impl.Name += " without pre-vote"
	impl.Features.PreVote = false
	impl.Make = maker(func(config *raft.Config) { config.PreVoteDisabled = true })
	return impl
}

// WithTrailingLogs describes the library with entries that remain in the log after a snapshot. In
// production the default is 10,240.
func WithTrailingLogs() raftiface.Implementation {
	const entries = 128
	impl := Implementation()
	impl.Name += " with trailing logs"
	impl.Make = maker(func(c *raft.Config) { c.TrailingLogs = entries })
	impl.TrailingEntries = entries
	return impl
}

// maker returns a Make for a variant of the configuration.
func maker(vary func(*raft.Config)) func(raftiface.Env) (raftiface.Raft, error) {
	return func(env raftiface.Env) (raftiface.Raft, error) {
		config := configuration(env)
		vary(config)
		return start(env, config)
	}
}

// configuration returns the library's defaults with four changes. Timeouts are half as long, to
// match the delays in the suites. The library takes snapshots only when the service provides its
// state. It keeps no entries before a snapshot, because the suites check that logs shrink. A leader
// that removes itself continues to run.
func configuration(env raftiface.Env) *raft.Config {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(serverAddress(env.Me))
	config.HeartbeatTimeout /= 2
	config.ElectionTimeout /= 2
	config.LeaderLeaseTimeout /= 2
	config.SnapshotInterval = 1000 * time.Hour
	config.SnapshotThreshold = math.MaxUint64
	config.TrailingLogs = 0
	config.ShutdownOnRemove = false
	return config
}
