package programs

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBusyClientsDeleteRecentKeysAndKeepMost(t *testing.T) {
	var k keys
	r := rand.New(rand.NewPCG(1, 2))
	deleted := map[string]bool{}
	for range 3000 {
		k.toWrite(r)
		deleted[k.toDelete(r)] = true
	}
	require.InDelta(t, k.count/3, len(deleted), 1)
}
