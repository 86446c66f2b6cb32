package schedule

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/raftiface"
)

// actionsOfPrograms returns the actions of many schedules for whole programs, which must all be valid.
func actionsOfPrograms(t *testing.T) (all []Action) {
	for _, sizes := range [][]int{nil, {1}, {2}, {3}} {
		for _, sc := range programScenarios(raftiface.Program{Sizes: sizes, From: "old", AnyClocks: true}) {
			for seed := uint64(0); seed < 50 && sc.Lacks == ""; seed++ {
				s := sc.generate(seed)
				requireRoundTrip(t, s)
				require.True(t, sizes == nil || s.Replicas == sizes[0], "%s has %d servers", sc.Name, s.Replicas)
				all = append(all, s.Actions...)
			}
		}
	}
	return all
}

func TestDefaultRunOfAProgramHasEachSize(t *testing.T) {
	for _, sc := range programScenarios(raftiface.Program{}) {
		var sizes []int
		for seed := range uint64(sc.Seeds) {
			sizes = append(sizes, sc.generate(seed+1).Replicas)
		}
		require.Contains(t, sizes, 3, sc.Name)
		if slices.Contains([]string{"Restarts", "PowerLosses", "Disks", "Swarm"}, sc.Name) {
			require.Subset(t, sizes, []int{1, 3, 5}, sc.Name)
		}
	}
}

func TestClocksNeedPermission(t *testing.T) {
	var lacking []string
	for _, sc := range programScenarios(raftiface.Program{}) {
		if sc.Lacks != "" {
			lacking = append(lacking, sc.Name)
			continue
		}
		for seed := range uint64(50) {
			require.False(t, sc.generate(seed).does(Forward, Back, Speed, Upgrade), sc.Name)
		}
	}
	require.Equal(t, []string{"Clocks", "Upgrade"}, lacking)
}
