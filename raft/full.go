package raft

import (
	"time"

	"github.com/raftcheck/raftcheck/raftiface"
)

// Full describes this Raft to the suites with extensions from Ongaro's thesis:
// pre-vote (prevote.go), check quorum (checkquorum.go), leadership transfer
// (transfer.go, shutdown.go), membership changes (membership.go) and reads that bypass the log
// (readindex.go).
func Full() raftiface.Implementation {
	impl := Implementation()
	impl.Name += " with pre-vote, check-quorum, leadership transfer, membership changes and ReadIndex"
	impl.Features.PreVote = true
	impl.Features.CheckQuorum = true
	impl.Features.LeaderTransfer = true
	impl.Features.Membership = true
	impl.Features.JointConsensus = true
	impl.Features.Learners = true
	impl.Features.ReadIndex = true
	impl.Features.Shutdown = true
	impl.Make = func(env raftiface.Env) (raftiface.Raft, error) {
		return startFull(env, extensions{features: impl.Features})
	}
	return impl
}

// Leased is [Full], but leaders answer reads by lease (lease.go). A server that
// starts does not know when it last heard from a leader. It assumes that this was
// just now.
func Leased() raftiface.Implementation {
	impl := Full()
	impl.Name += " by lease"
	impl.Make = func(env raftiface.Env) (raftiface.Raft, error) {
		return startFull(env, extensions{features: impl.Features, leases: true, lastLeaderContact: time.Now()})
	}
	return impl
}

func startFull(env raftiface.Env, ext extensions) (raftiface.Raft, error) {
	r, err := start(env, ext)
	if err != nil {
		return nil, err
	}
	return r, nil
}

// extensions is the state that the paper's server does not have.
type extensions struct {
	features          raftiface.Features // extensions that are on; none for the paper's server
	lastLeaderContact time.Time          // when this server last heard from a leader
	transfer          transfer           // latest leadership transfer
	reads             []read             // pending reads, in the order in which they began
	leases            bool               // leaders answer reads by lease
	timeoutNowTerm    int                // term of the latest election that TimeoutNow started, 0 for none
	membership
}
