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

func TestNeedsPadding(t *testing.T) {
	type sizes = map[string]int64
	for name, c := range map[string]struct {
		before, after sizes
		want          bool
	}{
		"the next record fits":         {sizes{"log": 100}, sizes{"log": 200}, true},
		"it ends with the page":        {sizes{"log": 3896}, sizes{"log": 3996}, true},
		"it spans two pages":           {sizes{"log": 3897}, sizes{"log": 3997}, false},
		"an index grows too":           {sizes{"index": 0, "log": 3900}, sizes{"index": 12, "log": 4000}, false},
		"the log is preallocated":      {sizes{"log": 1000}, sizes{"log": 1000}, false},
		"each record has its own file": {sizes{"1": 100}, sizes{"1": 100, "2": 100}, false},
		"records are whole sectors":    {sizes{"log": 512}, sizes{"log": 1024}, false},
	} {
		require.Equal(t, c.want, needsPadding(c.before, c.after), name)
	}
}
