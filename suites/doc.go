// Package suites tests a Raft implementation with all suites. A module with a Raft needs
// only a test of a few lines:
//
//	func TestRaft(t *testing.T) {
//		suites.Run(t, raftiface.Implementation{
//			Name: "my raft",
//			Make: func(env raftiface.Env) (raftiface.Raft, error) { … },
//		})
//	}
//
// Each suite is a subtest, and each scenario is a subtest of its suite:
//
//	go test -run 'TestRaft/election/ReElection' -v
//
// Flags such as -raft.seeds select the seeds; "go test -args -h" lists them. docs/scenarios.md
// lists the scenarios.
package suites
