package agreement_test

import (
	"testing"

	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/suites/agreement"
	"github.com/raftcheck/raftcheck/suites/runner"
)

func TestAgreement4B(t *testing.T) { runner.Run(t, raft.Implementation(), agreement.Suite) }
