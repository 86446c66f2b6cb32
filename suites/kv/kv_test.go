package kv_test

import (
	"testing"

	example "github.com/raftcheck/raftcheck/examples/kv"
	"github.com/raftcheck/raftcheck/internal/runner"
	"github.com/raftcheck/raftcheck/suites/kv"
)

func TestKV(t *testing.T) { runner.RunService(t, example.Service(), kv.Suite) }
