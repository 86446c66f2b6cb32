package user

import (
	"flag"
	"testing"

	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/suites"
)

var (
	entries = flag.Int("entries", 0, "the length of the log in TestLog")
	fails   = flag.Bool("fails", false, "TestLog fails at its end")
)

func TestFull(t *testing.T) { suites.Run(t, raft.Full()) }

func TestLog(t *testing.T) {
	if *entries == 0 {
		return
	}
	const replicas = 3
	suites.RunScenarios(t, raft.Implementation(), suites.Scenario{
		Name: "Log", Claim: "A long log is committed.", Replicas: replicas,
		Run: func(c suites.Cluster) {
			for range *entries {
				c.Commit(replicas)
			}
			c.Check(!*fails, "it was asked to fail")
		},
	})
}
