package schedule

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

func TestDefaultRunOfAProgramHasEachSize(t *testing.T) {
	for _, sc := range programGenerators(programiface.Program{}) {
		var sizes []int
		for seed := range uint64(sc.Seeds) {
			sizes = append(sizes, sc.generate(Program, seed+1, raftiface.Implementation{}).Scenario().Size())
		}
		require.Contains(t, sizes, 3, sc.Name)
		if slices.Contains([]string{"Restarts", "PowerLosses", "Disks", "Swarm"}, sc.Name) {
			require.Subset(t, sizes, []int{1, 3, 5}, sc.Name)
		}
	}
}

func TestDefaultRunOfAProgramHasMuchData(t *testing.T) {
	var large, many []string
	for _, sc := range programGenerators(programiface.Program{}) {
		for seed := 1; seed <= sc.Seeds && sc.Missing == ""; seed++ {
			s := sc.generate(Program, uint64(seed), raftiface.Implementation{})
			if s.ValueBytes == 1_000_000 && s.Replicas > 1 {
				large = append(large, sc.Name)
			}
			if slices.ContainsFunc(s.Actions, func(a Action) bool { return a.Do == Load && a.Count > 1000 }) {
				many = append(many, sc.Name)
			}
		}
	}
	require.Subset(t, large, []string{"PowerLosses", "CatchUp"})
	require.Subset(t, many, []string{"PowerLosses", "Swarm"})
}

func TestClocksNeedPermission(t *testing.T) {
	var lacking []string
	for _, sc := range programGenerators(programiface.Program{}) {
		if sc.Missing != "" {
			lacking = append(lacking, sc.Name)
			continue
		}
		for seed := range uint64(50) {
			s := sc.generate(Program, seed, raftiface.Implementation{})
			require.False(t, s.hasAction(Forward, Back, Speed, Upgrade, Join, Remove, Destroy, Admin), sc.Name)
		}
	}
	require.Equal(t, []string{"Clocks", "Members", "Maintenance", "Upgrade"}, lacking)
}
