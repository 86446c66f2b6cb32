package etcd

import (
	"strings"
	"testing"

	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

// oldBugs are published bugs of etcd 3.5.
var oldBugs = []struct {
	issue, version, reason, property, scenario string
	servers, seeds                             int
}{
	{"18089", "3.5.5", "a compaction drops a delete that a watch needs", "Watch Completeness", "Maintenance", 1, 12},
	{"14685", "3.5.5", "a crash in a defragmentation applies writes again", "Write Once", "Maintenance", 1, 24},
	{"20221", "3.5.5", "a watch from a future revision gets older progress", "Watch Start", "NoFaults", 1, 20},
	{"15271", "3.5.5", "a watch goes back after its server has got a snapshot", "Watch Order", "Pauses", 3, 24},
	{"13766", "3.5.2", "the applied index is saved before its write", "Equal Copies", "Restarts", 3, 8},
}

// oldNames gives the settings the names that they have in etcd 3.5, which ignores unknown names.
var oldNames = strings.NewReplacer(
	"snapshot-catchup-entries", "SnapshotCatchUpEntries",
	"compaction-batch-limit", "experimental-compaction-batch-limit",
	"watch-progress-notify-interval", "experimental-watch-progress-notify-interval",
)

// TestOldBugs passes only if raftcheck finds each bug.
func TestOldBugs(t *testing.T) {
	for _, bug := range oldBugs {
		t.Run(bug.issue, func(t *testing.T) {
			p := withPromises(etcd())
			p.Main = p.Main + "@v" + bug.version
			p.Version = bug.version
			p.Sizes = []int{bug.servers}
			p.MaxValueSize = 16
			files := p.Files
			p.Files = func(n programiface.Node) map[string]string {
				text := oldNames.Replace(files(n)["etcd.yml"])
				if bug.property != "Watch Start" { // This version also sends marks too early, which would hide the bug.
					text = strings.ReplaceAll(text, "notify-interval", "ignored")
				}
				return map[string]string{"etcd.yml": text}
			}
			t.Logf("https://github.com/etcd-io/etcd/issues/%s: %s", bug.issue, bug.reason)
			findBug(t, p, "programs/"+bug.scenario, bug.property, bug.seeds)
		})
	}
}
