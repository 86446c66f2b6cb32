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
