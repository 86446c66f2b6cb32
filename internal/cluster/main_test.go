package cluster

import (
	"testing"

	"github.com/raftcheck/raftcheck/internal/testenv"
)

func TestMain(m *testing.M) { testenv.RunSimulations(m) }
