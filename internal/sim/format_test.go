package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSprintfRoundsDurations(t *testing.T) {
	text := Sprintf("%v, %v, %d", 75054900830*time.Nanosecond, 1234567*time.Nanosecond, 1234567)
	require.Equal(t, "1m15.055s, 1.23ms, 1234567", text)
}

func TestUpcoming(t *testing.T) {
	require.Equal(t, "next save", Upcoming(1, "save"))
	for k, ordinal := range map[int]string{2: "2nd", 3: "3rd", 4: "4th", 12: "12th", 20: "20th", 21: "21st"} {
		require.Equal(t, ordinal+" save from now", Upcoming(k, "save"))
	}
}

func TestPartitionNamesIsolatedNodes(t *testing.T) {
	require.Equal(t, "partition [1 2] / [0] / [3]", describePartition(4, []int{1, 2}))
	require.Equal(t, "partition [0 1] / [1 2]", describePartition(3, []int{0, 1}, []int{1, 2}))
}
