package validate

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/disk"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/schedule"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

func TestTearsAreCombinedWithClusterSizes(t *testing.T) {
	all := []disk.Tear{disk.TearLastSector, disk.TearAllData, disk.TearLength}
	for _, sizes := range [][]int{{3}, {1, 3}, {3, 5}, {1, 3, 5}} {
		p := programiface.Program{Sizes: sizes}
		sc, err := scenario.Suite{Scenarios: schedule.ForProgram(p)}.Find("PowerLosses", "")
		require.NoError(t, err)

		bySize := map[int][]disk.Tear{}
		var replicatedByDefault []disk.Tear
		for seed := 1; seed <= len(all)*len(sizes); seed++ {
			size := sc.Vary(uint64(seed), p.Implementation()).Replicas
			shape := chooseTear(uint64(seed), len(sizes))
			bySize[size] = append(bySize[size], shape)
			if seed <= sc.Seeds && size > 1 {
				replicatedByDefault = append(replicatedByDefault, shape)
			}
		}

		require.Subset(t, replicatedByDefault, all, "sizes %v", sizes)
		for _, size := range sizes {
			require.ElementsMatch(t, all, bySize[size], "size %d of %v", size, sizes)
		}
	}
}
