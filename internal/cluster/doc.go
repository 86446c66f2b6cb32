// Package cluster runs a scenario with replicas of the Raft under test, a simulated network,
// disks, and a key-value service with clients.
//
// [Run] starts the cluster of a [Config], runs the scenario, and checks the [rules.Result]. A
// scenario is a function that calls methods of the [Cluster]:
//
//	leader := c.CheckOneLeader()
//	c.Disconnect(leader)
//	c.Commit(2)
//
// # A run
//
// The replicas start one after the other, and the scenario begins. At its end, all faults
// stop and all replicas run. Then the cluster must commit a command on all replicas, and a
// client reads all keys. The replicas are killed, and ten seconds later none of their
// goroutines may be left.
//
//	scenario ──▶ Cluster ──▶ network, disks, replicas ──events──▶ observer ──▶ Result
//	               │                  ▲    │
//	               └─ clients ────────┘    └─▶ service ──▶ answers ──▶ history ──▶ Porcupine
//
// Package rules checks the events: what the replicas return and apply, and their messages. Methods
// of the cluster fail the scenario if no leader is elected or nothing is committed in time. The
// first [rules.Failure] ends the scenario. Porcupine checks the history at the end. If it is not
// linearizable, that replaces a failure that is less severe.
//
// To follow one command, read commit.go, which waits for it, command.go, which starts it,
// replica.go, which receives it from the apply channel, and rules/safety.go, which checks it.
// Package driver describes the way of a failure to its report.
//
// A correct Raft may prevent the situation that a scenario wants to test: another replica wins the
// election, or a leader refuses a command. The scenario says so with [Sim.Require].
//
// A run can differ from its scenario: by the changes of a user (changes.go), or because it leaves out faults and delays
// to test what a failure needs (omissions.go).
//
// A client learns the result of an operation, or that it certainly never happened, or nothing.
// In the last case it may still take effect later. At the end, the log shows what happened,
// and the history is completed.
//
// Random schedules can also wait for a step of the protocol (cues.go), block some messages just then
// (block.go), and check between their rounds that the cluster is as good as a new one (probe.go).
//
// # Layers
//
// A [Sim] runs nodes in virtual time and has the methods for faults. It does not know what
// runs on a node. A Cluster is a Sim whose nodes are replicas of a Raft with the key-value
// service of this package. [Services] is a Sim whose nodes are whole servers. Both have the
// same [Client], and end a run in the same way, see failure.go and explain.go. The code on a node of a
// Cluster or of Services can also be a [Process].
//
// # Determinism
//
// Two runs with the same seed have the same events at the same nanoseconds, on any number of
// processors, if the implementation draws random numbers from Env.Rand and keeps its contract.
// For this, no two events are at the same instant, and what happens to a message follows from
// its content. A scenario must
//
//   - draw from [Sim.Rand], and only on one goroutine;
//   - start goroutines with [Sim.Go], which gives each one its own instant;
//   - synchronize them with methods of the cluster and not with channels, because Go chooses
//     the order of goroutines that wake up at one instant;
//   - wait with [Sim.Sleep] and [Sim.Until] and not with package time, because the timers of
//     replicas have round durations, too;
//   - not range over a map.
//
// # Locks
//
// The observer, each disk, the service on each replica, the unanswered requests, the cues and the
// stalls have a mutex. A goroutine never holds two of them. The network may call the observer and
// the cues while it holds its own mutex, so they never call the network. No
// code sleeps or calls the implementation while it holds a mutex, because in a synctest bubble a
// goroutine that waits for a mutex stops the time.
package cluster
