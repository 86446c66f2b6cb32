package main

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/raftcheck/raftcheck/adapters/hashicorpraft"
)

func TestStore(t *testing.T) {
	command := func(r *rand.Rand) []byte {
		data, _ := json.Marshal(write{Key: fmt.Sprint(r.IntN(3)), Value: fmt.Sprint(r.Int())})
		return data
	}
	hashicorpraft.TestFSM(t, newStore, func(s *store) any { return s.data }, command)
}
