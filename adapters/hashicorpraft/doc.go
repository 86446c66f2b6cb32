// Package hashicorpraft connects github.com/hashicorp/raft to the interface of package raftiface.
// It runs all suites on it, with and without pre-vote. [Decode] reads the messages of a whole program
// that uses the library, such as examples/hashicorp.
//
//	go test ./...                      # all suites, and the adapter's own tests
//	go test . -run 'TestRaft$' -raft.seeds=100
//	go run github.com/raftcheck/raftcheck/cmd/raftcheck exact -- go test .
//
// The library has its own goroutines. It needs a transport, three stores and a state machine. The
// adapter implements these five in the same way as the implementations that are usually used with
// the library, so problems with those also occur here.
//
// The suites see only what raftiface can express. The adapter also checks that requests get a
// truthful answer and snapshots the right metadata (checks.go), that invalid requests are refused
// (invalid.go), that State, LeaderCh and LeaderWithID agree (status.go), and that no write is one that a production
// store may refuse (strictstore.go). It does not test a successful Restore, Barrier, ReloadConfig, automatic snapshots,
// address changes, observers, read errors of the stores, or protocol versions before 3.
//
// # What the seed chooses
//
// Each run has its own configuration (see [raftiface.Choose]): MaxAppendEntries and TrailingLogs,
// whether the transport has pipelines and a fast path for heartbeats, whether it truncates the first
// snapshot that a replica receives, whether the FSM takes batches, whether the log store is
// monotonic, whether it is slow enough for group commits, whether a missing key of the stable store
// is an error, and whether an operator sends invalid requests. BatchApplyCh stays off, because
// Start could neither withdraw a queued command nor learn its index while the disk hangs.
//
// # How the adapter implements raftiface
//
//   - Index of Start (starts.go, raft.go). The library returns the index of a command only after
//     the commit, but Start needs it at once. So Start marks the entry in its Extensions, and the
//     log store finds the mark when the library stores the entry. This happens at the same
//     instant. If a leader waits for its disk, the library does not accept the command, and Start
//     refuses it.
//   - Apply order (fsm.go). The FSM sends commands and configurations. The library does not pass
//     no-op entries to it.
//   - Restart (fsm.go). The library delivers all entries after its snapshot again when a leader
//     has committed an entry.
//   - Persistence (disk.go). The three stores share one disk, and each of their changes is one
//     Save. A crash may happen between any two of them. Readers only see saved data. Every
//     change can fail, except for that of the term, where the library would panic.
//   - Snapshots (snapshot.go, fsm.go): see below.
//   - Kill (raft.go). Kill closes a channel for which the transport, the pipelines and the FSM
//     wait. It shuts the library down without waiting. The library's shutdown does not close the
//     transport.
//   - Locks (disk.go). The library holds no mutex during a save, and the lock of the disk is a
//     channel. So a save may take time, and the adapter declares UnlockedSaves.
//   - RPCs (rpc.go, transport.go). Requests are the library's own types. Empty AppendEntries go
//     to the library's heartbeat handler on the goroutine of the RPC, concurrently with the
//     library's main goroutine. The library does the same over TCP.
//   - Members (membership.go). Members in Env.Members are bootstrapped with this configuration.
//     It is the entry at index 1 of every log, and the service does not receive it. Other
//     replicas have no configuration at first, so they do not start elections. Learners are
//     non-voters. ChangeMembership gets its result like Start, when the library stores the
//     configuration.
//   - Reads (reads.go). ReadIndex uses the commit index and VerifyLeader, as the library
//     recommends. A leader answers after it has committed an entry of its term. The result is the
//     index of the last command or configuration up to the commit index.
//   - Features. The library supports Snapshots, CheckQuorum (its leader lease), ReadIndex,
//     LeaderTransfer, Membership, Learners and Shutdown, and PreVote in one variant. SaveErrors
//     is declared only with raftcheck exact.
//
// # Where the adapter decides
//
// TransferLeadership checks the request before the library sees it. That is a translation: raftiface
// wants a refusal at once, but the library's future does not tell a queued request from an accepted
// one until the transfer has ended. So the library's own refusals are not tested.
//
// That check takes the voters from the log, not from GetConfiguration. This hides one symptom of
// two bugs. After a late snapshot or a failed save, the library uses a configuration that is not the
// latest one in its log. It then transfers leadership to a server that is not a voter, if a caller
// trusts GetConfiguration or lets the library pick the target. The suites see these bugs only when
// they cause another failure, such as a wrong quorum. docs/findings.md describes both.
//
// Three decisions are not translations, but avoid a panic on one of the library's goroutines, which
// would end a plain go test. The save of the term never fails. Other saves fail only with raftcheck
// exact. And the log store denies being monotonic while it has entries after its snapshot, because
// the library would delete them. docs/findings.md describes the two bugs.
//
// The first decision hides nothing, because the library panics on purpose before it uses an unsaved
// term. To the cluster, that is a crash before the save. The last one does hide a bug that real
// monotonic stores are exposed to. That bug loses acknowledged entries, so a known issue for it would
// have to excuse violations of most safety properties.
//
// # Snapshots
//
// The service provides its state at an index. The library takes a snapshot of the FSM a little
// later, at the last applied entry. So the state of the FSM has two parts: the latest content
// from the service, and the entries after it. A snapshot has both. A follower that installs it
// delivers the content with its own index and term, unless the service is already ahead. Then
// it delivers the entries that the service lacks. After a restart, the service has already
// restored the content, and the FSM delivers the entries. The persister's snapshot is only the
// content. The entries are part of the Raft state. One Save stores both.
//
// The library stores the configuration at the index of its snapshot. So the FSM keeps the
// configuration at the index of the content.
//
// The library may move the FSM back to an older state. The adapter does not hide that.
//
// # Replay
//
// The library selects at random between ready channels, and generates timeouts with the global source of
// math/rand. So a seed gives the same run only with raftcheck exact. Even then, runs with more than eight
// concurrent reads may differ, as in reads/ServiceBehind: the library iterates over a map whose keys are
// pointers to those reads.
//
// # Pitfalls
//
//   - After a shutdown, an accepted future of ApplyLog may never get a result, so the adapter
//     does not wait for it. A future of VerifyLeader has no other way to return its result. So
//     Kill gives the library time to answer.
//   - GetConfiguration and Stats do not return the committed configuration and its index. The FSM
//     knows both. The library accepts a change only if this is also its latest configuration.
//   - InmemStore keeps pointers to the entries that it gets. InmemSnapshotStore lists a snapshot
//     before its content is complete.
//   - The log store must accept gaps. If a replica crashes after it has saved an installed
//     snapshot, but before it has dropped the older log, the log continues after the snapshot. If
//     a store declares itself as monotonic instead, the library drops the whole log when it
//     installs a snapshot, including acknowledged entries.
//   - BootstrapCluster saves twice and cannot be repeated after a crash between the saves. The
//     adapter runs it in memory and saves the result once.
//   - NewRaft saves the term that it has just read. The store does not save unchanged values,
//     because Make must not wait for the disk.
//   - A follower rejects entries after its own snapshot if its log has no earlier entries
//     (TrailingLogs is tiny here). See known.go.
//   - The library treats failed requests of a pipeline like answered ones. It stops reading
//     replies after a rejection. If it still sends requests then, both sides may wait for each
//     other forever, while heartbeats continue: hashicorp/raft issue 612. The adapter's pipeline
//     blocks in the same places. It sends one request at a time, because calls may overtake each
//     other.
package hashicorpraft
