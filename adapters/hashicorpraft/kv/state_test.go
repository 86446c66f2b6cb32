package kv

import (
	"encoding/json"
	"math/rand/v2"
	"testing"

	"github.com/raftcheck/raftcheck/adapters/hashicorpraft"
)

func TestState(t *testing.T) {
	start := func() *Server { return &Server{state: state{Data: map[string]string{}, Done: map[int64]int{}}} }
	command := func(r *rand.Rand) []byte {
		w := Write{
			Client: r.Int64N(2),
			Number: 1 + r.IntN(20),
			Key:    string(rune('a' + r.IntN(3))),
			Value:  "v",
			Append: r.IntN(2) == 0,
		}
		data, _ := json.Marshal(w)
		return data
	}
	hashicorpraft.TestFSM(t, start, func(s *Server) any { return s.state }, command)
}
