package leadership_test

import (
	"testing"

	"github.com/raftcheck/raftcheck/internal/runner"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/suites/leadership"
)

func TestLeadership(t *testing.T) { runner.Run(t, raft.Full(), leadership.Suite) }
