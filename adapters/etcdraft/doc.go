// Package etcdraft connects etcd's Raft library, go.etcd.io/raft/v3, to the interface of
// package raftiface, and runs all suites on it. It is also an example for adapters of other
// libraries. [Decode] reads the messages of a whole program that uses etcd's transport.
//
//	go test .                          # all suites, and the adapter's own tests
//	go test . -run TestRaft -raft.seeds=100
//
// The library does no I/O. It accepts ticks, messages and proposals. Each of them results in
// a Ready: data to save, then messages to send, then entries to apply. The adapter uses the
// library's RawNode, which has no goroutines, and guards it with a mutex. Each call handles
// its Ready before it unlocks the mutex (see [Raft.Step]). Calls therefore take effect in order.
//
// # What the seed chooses
//
// Each run has its own configuration (config.go; see [raftiface.Choose]):
//
//   - The limits on messages and bytes in flight, on the size of a message, on the entries per
//     apply and on uncommitted entries are either generous or tiny.
//   - With AsyncStorageWrites, saving and applying lag behind (async.go), with or without group
//     commit. Writing a snapshot or applying a membership change sometimes takes longer than an
//     election. In most runs only every other replica has this option, so that one run tests both
//     ways of saving.
//   - Membership changes use ConfChangeV2, the older ConfChange, or always a joint configuration,
//     which either the library or the adapter leaves.
//   - Compaction may race with the leader's reads, and a snapshot may be unavailable (storage.go).
//   - Followers may forward requests to their leader (forward.go).
//   - A failure detector may call ReportUnreachable and ForgetLeader (detector.go).
//   - Calls that must have no effect may reach the library in every role (invalid.go).
//   - Entries may be saved before their hard state, and a leader may send them before it saves them.
//
// # How the adapter implements raftiface
//
//   - Index of Start (raft.go). The library does not return the index of a proposal.
//     Because every call handles its Ready, the proposal is the first entry of the next
//     one. Followers never forward commands, because Start must drop them.
//   - Apply order (apply.go). A leader begins its term with a no-op entry. Its index is not
//     delivered, which raftiface allows.
//   - Members (membership.go). The initial configuration is in the storage of each replica,
//     not in a log entry. A replica outside the configuration does not start
//     elections. A configuration takes effect, and is delivered, when its entry is applied.
//     That is after the commit. A change of several members uses a joint configuration.
//     StepDownOnRemoval is on.
//   - Restart (disk.go). The library starts from its MemoryStorage, which the adapter fills
//     from the Persister. It regards the index of the snapshot as the last applied one.
//   - Persistence (disk.go, raft.go). Unless the seed chooses otherwise, one Save stores hard
//     state, entries and snapshot before the adapter sends the messages of the Ready. It always
//     precedes Advance, with which a leader acknowledges its own entries. The adapter saves
//     only if MustSync is set, so a new commit index alone is not saved.
//   - Kill (raft.go). Kill closes a channel. One goroutine for ticks and one for the apply
//     channel wait for it.
//   - Locks (apply.go). Messages to the service pass through an unbounded queue, so the
//     mutex is never held during a send.
//   - RPCs (wire.go). Make returns a Raft, and two of its methods are RPC handlers: Step for
//     datagrams, and Install for snapshots.
//   - Features (implementation.go). The library supports Snapshots, ReadIndex, FollowerReads, Membership,
//     JointConsensus and Learners, and the adapter adds Shutdown. A second variant adds PreVote,
//     CheckQuorum and LeaderTransfer. A third one answers reads by lease.
//
// # Pitfalls
//
// These facts are easy to miss in the library's documentation:
//
//   - Node ID 0 means None, so replica i has ID i+1.
//   - RawNode.Bootstrap adds a configuration entry for each replica to every log. They must be
//     applied with ApplyConfChange. This is not necessary if MemoryStorage starts with an empty
//     snapshot at index 0 that has the configuration.
//   - Messages have pointers into the sender's log, and MemoryStorage keeps the pointers that it
//     gets. So the adapter encodes messages before it sends them.
//   - If a leader refuses a configuration change, it appends a no-op entry and returns no error.
//     It refuses all changes until it has applied the log that it had when it was elected.
//   - In a joint configuration, a voter that becomes a learner is in LearnersNext and
//     VotersOutgoing, not in Learners. It still votes.
//   - A snapshot needs the ConfState at its index, which may be older than the latest one. So
//     the adapter keeps all configurations since the previous snapshot.
//   - A replica ignores a snapshot whose configuration does not include the replica. Services
//     that take a snapshot when it is sent never have this problem. Here, the latest snapshot
//     may be older than the replica's membership (see wire.go).
//   - If a leader removes itself from a cluster of two, no replica may be able to win an election
//     ([etcd 10563]). Services should transfer the leadership first. The suites do not do so.
//   - The library leaves a joint configuration when it applies an entry, but not during a
//     leadership transfer. If that fails, it tries again with the next entry.
//   - The library does not resend a lost MsgSnap. It sends nothing else to that follower before
//     ReportSnapshot, even if the follower answers heartbeats. So the adapter sends snapshots
//     with Call and reports the result. All other messages may be lost.
//   - With AsyncStorageWrites, the library switches to the configuration of a snapshot at once,
//     while older changes may still wait for the apply thread. They must be skipped.
//   - A restart panics if the saved commit index is below that of the snapshot. The adapter
//     saves both together.
//   - The index of a ReadState may be that of a no-op entry. A service never applies that index,
//     so it would wait forever. The adapter rounds the index down to an entry that is delivered.
//   - A leader that steps down drops pending reads without an answer, so a read needs a timeout.
//   - ReadOnlyLeaseBased can return stale values, even with perfect clocks. CheckQuorum takes up
//     to two election timeouts to notice that the quorum is lost. The other replicas elect a new
//     leader after one.
//   - The library panics through its logger if an invariant is violated. Fatal of the default
//     logger ends the process. The network recovers a panic in a handler and fails the scenario.
//     A panic in a goroutine of the adapter would end the test binary. So the adapter recovers
//     it, and the next call panics.
//   - Election timeouts come from crypto/rand. The library cannot use [raftiface.Env.Rand]. The
//     suites seed crypto/rand.
//   - The debug log has several lines for each message. The adapter drops it.
//
// [etcd 10563]: https://github.com/etcd-io/etcd/issues/10563
package etcdraft
