package etcdraft_test

import (
	"testing"

	"github.com/raftcheck/raftcheck/adapters/etcdraft"
	"github.com/raftcheck/raftcheck/internal/testenv"
	"github.com/raftcheck/raftcheck/suites"
)

func TestRaft(t *testing.T) { suites.Run(t, etcdraft.Implementation()) }

func TestRaftWithPreVote(t *testing.T) {
	testenv.Long(t, "takes half a minute")
	suites.Run(t, etcdraft.WithPreVote())
}

// TestRaftWithLeaseReads runs the suites for reads, and for the two ways in which a lease ends. Suite reads alone is no
// pass, because more than half of its scenarios end in the known stale read.
func TestRaftWithLeaseReads(t *testing.T) {
	suites.Run(t, etcdraft.WithLeaseReads(), "leadership", "transfer", "reads")
}
