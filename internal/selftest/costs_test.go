package selftest

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/run/driver"
	"github.com/raftcheck/raftcheck/internal/run/gotest"
	"github.com/raftcheck/raftcheck/internal/scenario/catalog"
	"github.com/raftcheck/raftcheck/internal/selftest/testenv"
	"github.com/raftcheck/raftcheck/raft"
)

// TestCosts fails if a default run has grown by more than a tenth. Events measure that without a clock. With -update,
// it accepts the new costs, by which the driver also orders its queue.
func TestCosts(t *testing.T) {
	testenv.Slow(t, "it runs every scenario")
	const (
		file     = "../run/driver/costs.txt"
		maxSeeds = 5
	)
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	accepted := map[string]int{}
	for line := range strings.Lines(string(text)) {
		var name string
		var events int
		_, err := fmt.Sscan(line, &name, &events)
		require.NoError(t, err)
		accepted[name] = events
	}

	var table strings.Builder
	var before, now int
	for _, suite := range catalog.Rafts() {
		for _, sc := range suite.Scenarios {
			if driver.Skipped(raft.Full(), suite.Name, sc) != nil {
				continue
			}
			seeds := max(1, sc.Seeds)
			events := 0
			for seed := range min(seeds, maxSeeds) {
				run, _ := gotest.RunSeed(t, raft.Full(), suite.Name, sc, uint64(seed+1))
				events += run.Events
			}
			events /= min(seeds, maxSeeds)
			name := suite.Name + "/" + sc.Name
			fmt.Fprintln(&table, name, events)
			before += seeds * accepted[name]
			now += seeds * events
		}
	}

	if *updateFlag {
		require.NoError(t, os.WriteFile(file, []byte(table.String()), 0o666))
		return
	}
	require.LessOrEqual(t, now, before+before/10, "events of a default run; if they are worth it, run with -update")
}
