// Package raft implements Raft. The code is meant to be read side by side with the
// paper: Diego Ongaro and John Ousterhout, "In Search of an Understandable Consensus
// Algorithm (Extended Version)", 2014. Section numbers in comments are the paper's.
// Messages and fields have the names of Figures 2 and 13.
//
// [Implementation] covers sections 5 and 7. [Full] adds section 6 and extensions from
// Ongaro's thesis, each in its own file. [Leased] also answers reads by lease.
//
//	paper                                                 file
//	State                                  Figure 2       raft.go
//	Follower, candidate, leader            §5.1           role.go
//	Leader election                        §5.2, §5.4.1   election.go
//	Log replication                        §5.3           appendentries.go, replication.go
//	Retries of large requests              §5.5, §7       backoff.go
//	Commitment and application             §5.3, §5.4.2   commit.go, apply.go
//	The log and its indexes                §5.3, §7       log.go
//	Persistent state                       Figure 2       persist.go, record.go
//	Log compaction                         §7             snapshot.go
//
//	thesis                                                file
//	Pre-vote                               9.6            prevote.go
//	Check quorum                           6.2            checkquorum.go
//	Leadership transfer                    3.10           transfer.go, shutdown.go
//	Membership changes (the paper's §6)    4              membership.go
//	Reads that bypass the log              6.4, §8        readindex.go
//	Reads by lease                         6.4.1          lease.go
//
// Where the paper leaves a choice, this package does the following:
//
//   - A rejected AppendEntries carries a hint. With it the leader skips a whole term
//     at a time (end of §5.3; see [AppendEntriesReply]).
//   - AppendEntries are limited in entries and bytes. Several can be in flight to one
//     follower (replication.go).
//   - A snapshot is sent whole in one InstallSnapshot. Figure 13's offset and done are
//     for snapshots that are too large for one message.
//   - A new leader appends a no-op only if reads bypass the log (readindex.go). The paper
//     needs the no-op only for these reads (§8). Without it, entries of earlier terms are
//     committed together with the first command of the new term (§5.4.2).
//
// # Use
//
// [New] starts a server from a [raftiface.Env]. [Make] does the same with the signature
// of the MIT 6.824 labs. Pass [Implementation] or [Full] to the suites.
//
// Commands are stored with encoding/gob as interface values. Register their types with
// [encoding/gob.Register].
//
// # Concurrency
//
// One mutex guards all of a server's state. It is never held while the server waits for
// a reply, for the apply channel or for time to pass.
//
// Each message is created under the lock, while the server handles the event that causes
// it. Only the call to the network runs on a goroutine of its own. All random numbers
// come from one source, which is also used under the lock. So a server's behavior
// depends only on the events that it receives and their order.
//
// A server has one goroutine that sends to the apply channel, and one for each request
// that waits for its reply. Package time runs the timers. An idle server does nothing
// until a timer expires.
package raft
