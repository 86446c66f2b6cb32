package raftiface

// Raft is a running replica. Its methods and RPC handlers are called from many
// goroutines. They must not block: they must not wait for a message, for the apply
// channel, or for time to pass.
type Raft interface {
	// Start asks the replica to append command to the replicated log. It returns
	// immediately, without waiting for agreement.
	//
	// On the leader it returns the index that the command will have if it is
	// committed, the current term, and true. On any other replica it returns
	// isLeader false and drops the command; index and term are ignored.
	//
	// A true result does not guarantee a commit, because the leader may lose its leadership before the
	// command is committed. Indexes start at 1. Two calls on one leader in one term
	// never return the same index. The term is that of the new entry, so it must be
	// read in the same critical section that appends the entry. That term must already
	// be saved; see GetState.
	Start(command any) (index, term int, isLeader bool)

	// GetState returns the replica's current term and whether it believes that it
	// is the leader. A replica's term never decreases, not even across a restart
	// (Raft paper, section 5.1). After a restart, it is also at least the term of
	// every request that the replica has accepted, and of every reply that it has
	// sent, including refusals. The exceptions are pre-votes and their replies, and
	// refusals between a failed save and the next restart. Both results must describe
	// the same moment, so read them in one critical section.
	//
	// If a replica saves its state later than it changes it, GetState must return
	// the saved term. The replica also must not accept a command in a term, or deliver
	// an entry that was committed in it, before that term is saved.
	GetState() (term int, isLeader bool)

	// Kill tells the replica to stop, and returns without waiting for that. It is
	// called once. All goroutines of the replica must end within a bounded time.
	// Until then, pending RPC calls return false, and the service continues to
	// receive from the apply channel. Methods and handlers may still be called
	// after Kill. The replica may close the apply channel.
	Kill()
}

// Snapshotter is the part of a replica that compacts its log (Raft paper, section
// 7). A Raft whose Features declare Snapshots implements it.
type Snapshotter interface {
	// Snapshot passes the service's state after all entries up to and including
	// index. The replica may then discard its log up to that index. The service
	// calls Snapshot between two receives from the apply channel, with an index
	// that it has received. The replica may keep the slice, which does not change.
	// It ignores an index that is not above that of its latest snapshot.
	Snapshot(index int, snapshot []byte)
}

// ReadIndexer is the part of a replica that answers reads without a log entry
// (Ongaro's thesis, section 6.4). A Raft whose Features declare ReadIndex
// implements it.
type ReadIndexer interface {
	// ReadIndex returns an index for a read that begins with this call. A service
	// that has applied that index may answer the read. ReadIndex blocks until the
	// replica has confirmed with a quorum that it was still the leader after the
	// call began. If it cannot confirm that, it returns ok false after a bounded
	// time, and the client asks another replica.
	//
	// A follower may refuse, or return an index that its leader has confirmed in this
	// way after the call began. If Features declare FollowerReads, it must be able to
	// answer on a network without faults.
	//
	// On a network without faults, a leader must be able to answer even if it
	// receives no commands. If it first has to commit an entry of its own term, it
	// appends one itself.
	//
	// The index must be one that the service reaches: that of a command, a snapshot
	// or a configuration, or 0. It must not be the index of an entry that is not
	// delivered, such as a no-op. The service would have to wait for the next
	// command.
	ReadIndex() (index int, ok bool)
}

// LeaderTransferrer is the part of a replica that transfers its leadership to a
// given replica (Ongaro's thesis, section 3.10). A Raft whose Features declare
// LeaderTransfer implements it.
type LeaderTransferrer interface {
	// TransferLeadership asks the replica to transfer its leadership to another
	// one, and returns immediately. It returns false and does nothing if the replica is
	// not the leader, if to is this replica or not in the cluster, or if a transfer
	// is already in progress, even to the same replica. It may return false during
	// a membership change, and while the other replica lacks entries.
	//
	// A true result does not guarantee success: the other replica may be down or lose the election.
	// Until another leader is elected, this one continues to replicate. It may
	// refuse Start, but not for longer than an election takes ([Timing]). If it is
	// still the leader then, it accepts commands and transfers again. A transfer
	// must neither lose nor duplicate commands that the leader accepted before.
	TransferLeadership(to int) bool
}

// Shutdowner is the part of a replica that prepares a planned stop, as a server does
// after SIGTERM. A Raft whose Features declare Shutdown implements it, and a service's server
// may.
type Shutdowner interface {
	// Shutdown returns when the replica is ready to exit. It is called at most once,
	// and Kill follows. Network, disk and service work until then, and methods and
	// handlers are still called. A handler that cannot follow the protocol anymore
	// returns an error. Shutdown must return within a minute, even if it reaches no
	// other replica. A crash can still occur in the meantime, in which case Kill runs concurrently with it.
	//
	// A Raft that also declares LeaderTransfer should hand over its leadership. If
	// the others wait for an election timeout instead, the suites report a performance warning.
	Shutdown()
}

// A Wrapper is a Raft whose RPC handlers are methods of other values, such as the Raft
// that it wraps.
type Wrapper interface {
	// Receivers returns the values whose methods handle the replica's RPCs. Each is
	// registered under the name of its type.
	Receivers() []any
}

// ApplyMsg is a message from a replica to its service: a committed command, a
// snapshot that replaces the service's state, or a committed configuration. Exactly
// one of CommandValid, SnapshotValid and MembershipValid is set.
type ApplyMsg struct {
	// CommandValid means that this is a committed command. Command is the value
	// that was passed to Start. CommandIndex is its index in the log.
	CommandValid bool
	Command      any
	CommandIndex int

	// SnapshotValid means that this is a snapshot, as passed to Snapshot on some
	// replica. SnapshotIndex is the index of its last entry and SnapshotTerm the
	// term of that entry. SnapshotTerm may be 0 if a library does not provide it.
	SnapshotValid bool
	Snapshot      []byte
	SnapshotTerm  int
	SnapshotIndex int

	// MembershipValid means that this is a committed configuration. MembershipIndex
	// is its index in the log. Only a Raft whose Features declare Membership
	// delivers configurations.
	MembershipValid bool
	MembershipIndex int
	// Membership is that configuration. In a snapshot it is the configuration at
	// SnapshotIndex, if Features declare Membership.
	Membership Membership
}

// Peer is a network link from the replica that holds it to another replica or to
// itself. It is safe for concurrent use.
type Peer interface {
	// Call sends a request to the named method ("Raft.AppendEntries"), waits for
	// the reply and stores it in reply, which is a pointer. It returns false if no
	// reply arrives: the request or the reply was lost, one of the two replicas
	// crashed, or the handler returned an error. It always returns
	// within a few seconds. The request may have been handled even if Call returns
	// false. It may also be handled twice, unless [Implementation.CallsAtMostOnce] is
	// set. Either way, a delayed request may arrive after the receiver has restarted.
	// The receiver gets copies of args and reply.
	Call(svcMeth string, args, reply any) bool

	// Send sends a datagram to the named method and returns immediately. The datagram
	// may be lost, duplicated or reordered. args is copied before Send returns.
	Send(svcMeth string, args any)
}

// Persister is a replica's stable storage. It holds two byte strings, the Raft
// state and the snapshot, like the persister of the 6.824 lab. It is safe for
// concurrent use.
type Persister interface {
	// Save atomically replaces the Raft state and the snapshot. Both are durable
	// when it returns. The persister copies both slices. A nil snapshot removes the
	// stored one; to keep it, pass the result of ReadSnapshot. Save returns
	// immediately, unless the implementation declares UnlockedSaves.
	Save(raftState, snapshot []byte)
	// ReadRaftState returns a copy of the latest saved Raft state. It is empty if
	// nothing was saved.
	ReadRaftState() []byte
	// ReadSnapshot returns a copy of the latest saved snapshot. It is empty if
	// there is no snapshot.
	ReadSnapshot() []byte
	// RaftStateSize returns the length of the Raft state in bytes.
	RaftStateSize() int
	// SnapshotSize returns the length of the snapshot in bytes.
	SnapshotSize() int
}

// A FalliblePersister is a [Persister] whose saves can fail, as on a full disk. If Features
// declare SaveErrors, [Env.Persister] implements it.
type FalliblePersister interface {
	Persister
	// TrySave is like Save, but may return an error. The storage is then unchanged, so the
	// replica must not act as if the new state were durable. It may try again, refuse the
	// request or step down, and it must recover without a restart once saves succeed
	// again. Use Save, which never fails, where an error would end the process.
	TrySave(raftState, snapshot []byte) error
}
