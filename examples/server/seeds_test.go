package main

import (
	"flag"
	"strings"
	"testing"
)

// TestMain gives each scenario only one seed, unless a flag of raftcheck is set. This keeps go test short. raftcheck ci
// sets such flags, so it runs all seeds.
func TestMain(m *testing.M) {
	flag.Parse()
	isChosen := false
	flag.Visit(func(f *flag.Flag) { isChosen = isChosen || strings.HasPrefix(f.Name, "raft.") })
	if !isChosen {
		flag.Set("raft.seeds", "1")
	}
	m.Run()
}
