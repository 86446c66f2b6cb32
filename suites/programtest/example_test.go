package programtest_test

import (
	"context"
	"testing"

	"github.com/raftcheck/raftcheck/raftiface/programiface"
	"github.com/raftcheck/raftcheck/suites/programtest"
)

// Call this in a test. The example of [programiface.Connection] shows connect for an HTTP API, and the directory
// examples/server has a complete server with its test.
func ExampleRun() {
	programtest.Run(t, programiface.Program{
		Name:    "my server",
		Main:    "../cmd/server",
		Args:    func(n programiface.Node) []string { return []string{"-host", n.Host, "-peers", n.List("%s:7000")} },
		Connect: connect,
	})
}

// connect stands for the user's client.
var connect func(context.Context, programiface.Node) (programiface.Connection, error)

// t stands for the argument of the user's test.
var t *testing.T
