package election_test

import (
	"testing"

	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/suites/election"
	"github.com/raftcheck/raftcheck/suites/runner"
)

func TestElection4A(t *testing.T) { runner.Run(t, raft.Implementation(), election.Suite) }
