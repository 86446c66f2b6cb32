// Package gotest runs scenarios with the seeds that the flags select, and reports their
// results.
//
// A suite is a table of [Scenario] values, and [Run] tests an implementation with one
// suite. The scenario itself is a function that calls methods of [cluster.Cluster]:
//
//	func leaderLoss(c *cluster.Cluster) {
//		c.Commit(3)
//		leader := c.CheckOneLeader()
//		c.Disconnect(leader)
//		c.CheckOneLeader()
//		c.Commit(2)
//	}
//
// # From a seed to a report
//
// A run is one scenario with one seed, in virtual time. Each run has a result, a line of
// runs.jsonl. A failed run also has a report and other files, its artifacts.
//
// The runner repeats a failed run in a new process. There the trace also has the contents
// of messages. If the scenario can be reduced, that process also searches for a smaller one
// that fails in the same way. If the run does not fail there, the runner repeats the runs
// before it as well: package variables and pools may keep data between runs. A subcommand of
// raftcheck repeats a run only if it is the simplest one with its signature so far.
//
// # Processes
//
// The goroutines of a run take turns, and they are faster on one processor than on several.
// So the runner distributes four or more seeds of a scenario over one process per
// processor. Each process gets a range of seeds, and writes a line of JSON for each run to
// a pipe. The runner reports the runs in the order of their seeds, and writes all files.
// With -raft.procs=1, and when go test writes a profile or measures coverage, all seeds run
// in the process of the test.
//
// A panic in a goroutine of the implementation ends the process, and so do os.Exit,
// log.Fatal and a concurrent map write. The remaining scenarios do not run then. With
// -raft.isolate each scenario runs in its own process, which costs a few milliseconds. If
// the process ends, the run fails, and a new process runs the seeds after it. The output of
// the implementation is shown only for a process that ended.
//
// # Flags
//
// The flags belong to the test binary, so they follow the package:
//
//	go test ./suites/election -raft.seeds=100
//
// "go test ./suites/election -args -h" lists them.
package gotest
