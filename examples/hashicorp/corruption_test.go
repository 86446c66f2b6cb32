package main

import (
	"flag"
	"testing"

	"github.com/raftcheck/raftcheck/suites/programtest"
)

// TestCorruptLog passes only if raftcheck finds that raft-boltdb stores entries without a checksum. With
// -raft.schedule, as in docs/findings.md, it runs that schedule as an ordinary test, which fails with a full report.
func TestCorruptLog(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the server")
	}
	p := server()
	p.DetectsCorruption = true
	if flag.Lookup("raft.schedule").Value.String() != "" {
		programtest.Run(t, p)
		return
	}
	programtest.ExpectFailure(t, p, "programs/Corruption", "Linearizability", 8)
}
