package suites_test

import (
	"testing"

	"github.com/raftcheck/raftcheck/internal/selftest/testenv"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/suites"
)

// Call this in a test. Without the name of a suite, all suites run.
func ExampleRun() {
	suites.Run(t, raftiface.Implementation{
		Name: "my raft",
		Make: func(env raftiface.Env) (raftiface.Raft, error) { return raft.New(env) },
	}, "election")
}

// The seed chooses among configurations of the Raft. Each scenario runs with its own choice.
func ExampleRun_configurations() {
	suites.Run(t, raftiface.Implementation{
		Name: "my raft",
		Make: func(env raftiface.Env) (raftiface.Raft, error) {
			if raftiface.Choose(env.Chooser, "Extensions", false, true) {
				return raft.Full().Make(env)
			}
			return raft.New(env)
		},
	}, "persistence")
}

// The user's own subtest has taken the name of the suite, so package testing renames the suite's.
func TestOwnSubtestWithTheNameOfASuite(t *testing.T) {
	testenv.Slow(t, "repeats a suite")
	t.Run("reads", func(*testing.T) {})
	suites.Run(t, raft.Implementation(), "reads")
}

// t stands for the argument of the user's test.
var t *testing.T

// TestExamples runs the examples, which go test would only compile.
func TestExamples(test *testing.T) {
	testenv.Slow(test, "repeats two suites")
	test.Run("Run", func(test *testing.T) { t = test; ExampleRun() })
	test.Run("Configurations", func(test *testing.T) { t = test; ExampleRun_configurations() })
}
