package nats

import (
	"testing"

	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/suites"
)

// withKnownIssues adds what docs/findings.md describes.
func withKnownIssues(p raftiface.Program) raftiface.Program {
	p.Known = append(p.Known, raftiface.KnownIssue{
		Property: "Service Liveness", Rare: true,
		Reason: "a stream elects no leader while one server of the majority waits for a leader to catch up",
	}, raftiface.KnownIssue{
		Property: "Write Once", Rare: true,
		Reason: "a server also sends a message to the old leader, which stores this late copy if it leads again",
	})
	return p
}

// TestLostWrites has the default settings. It passes only if raftcheck finds that a power loss destroys the stream.
func TestLostWrites(t *testing.T) {
	p := server("")
	p.Main, p.Version = p.Main+"@v2.12.1", "2.12.1"
	issue := raftiface.KnownIssue{
		Property: "Service Liveness", Reason: "by default, the server syncs its files only every two minutes",
		Address: "https://github.com/nats-io/nats-server/issues/7564",
	}
	certain, possible := issue, issue
	certain.Scenario, possible.Rare = "programs/PowerLosses", true
	p.Known = []raftiface.KnownIssue{certain, {
		Scenario: "programs/Disks", Property: "Watch Completeness", Rare: true,
		Reason:  "after a failed write, a server drops the message and stores the next ones",
		Address: "https://github.com/nats-io/nats-server/pull/7788",
	}}
	// In each scenario with power losses, the stream may be lost, or only its end, or only its beginning.
	properties := []string{"Service Liveness", "Logged Writes", "Watch Agreement", "Watch Completeness"}
	for _, scenario := range []string{"PowerLosses", "Disks", "CatchUp", "Maintenance", "Swarm", "Ambush"} {
		possible.Scenario = "programs/" + scenario
		for _, possible.Property = range properties {
			p.Known = append(p.Known, possible)
		}
	}
	suites.RunProgram(t, p)
}
