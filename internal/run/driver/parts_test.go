package driver

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPartsBeginAndEndSmall(t *testing.T) {
	sizes := func(cost float64, seeds uint64) (all []uint64) {
		for started := uint64(0); started < seeds; started += all[len(all)-1] {
			all = append(all, place{cost: cost}.partSize(started, seeds-started))
		}
		return all
	}
	require.Equal(t, []uint64{1, 1, 2, 4, 8, 7, 3, 2, 1, 1}, sizes(20_000, 30))
	require.Equal(t, []uint64{1, 1, 1}, sizes(1e6, 3))
	require.Equal(t, []uint64{100, 100, 50}, sizes(100, 250))
}
