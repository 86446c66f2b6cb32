// Package suites tests an implementation with raftcheck's scenarios. Which function to call depends on what you are
// testing:
//
//   - [Run]: a Raft that uses raftcheck's network and disk. [RunScenarios] adds scenarios of your own.
//   - [RunService]: a key-value service that uses raftcheck's network and disk, as in the labs.
//   - [github.com/raftcheck/raftcheck/suites/programtest.Run]: a replicated store, as the program that you ship.
//     This needs the least code.
//   - [github.com/raftcheck/raftcheck/suites/storage]: a log or key-value store on a disk that loses power.
//   - [github.com/raftcheck/raftcheck/suites/statemachine]: a state machine and its snapshots, without a Raft.
//
// A module with a Raft needs only this test:
//
//	func TestRaft(t *testing.T) {
//		suites.Run(t, raftiface.Implementation{Name: "my raft", Make: Make})
//	}
//
// Each suite is a subtest, and each scenario is a subtest of its suite:
//
//	go test -run 'TestRaft/election/ReElection' -v
//
// Flags such as -raft.seeds select the seeds; "go test -args -h" lists them. docs/scenarios.md lists the scenarios. The
// packages that are named after the suites contain the scenarios' steps. Read them, but do not import them: [Run] takes
// the name of a suite.
package suites
