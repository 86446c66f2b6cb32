package unreliable_test

import (
	"testing"

	"github.com/raftcheck/raftcheck/internal/runner"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/suites/unreliable"
)

func TestUnreliable4C(t *testing.T) { runner.Run(t, raft.Implementation(), unreliable.Suite) }
