package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestForcedChoices(t *testing.T) {
	for seed := range uint64(10) {
		s := &Sim{config: Config{Seed: seed, Choices: map[string]string{"kept": "2", "removed": "2"}}}
		got := s.ChooseAll(map[string][]string{"kept": {"1", "2", "3"}, "removed": {"1"}})
		require.Equal(t, map[string]string{"kept": "2", "removed": "1"}, got)
	}
}
