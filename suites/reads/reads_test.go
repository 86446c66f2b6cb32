package reads_test

import (
	"testing"

	"github.com/raftcheck/raftcheck/internal/runner"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/suites/reads"
)

func TestReads(t *testing.T) { runner.Run(t, raft.Full(), reads.Suite) }
