package glue

import (
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/raftiface"
)

type reply struct {
	Term    int
	Success bool
	Entries []int
	Data    map[string]int
	At      time.Time
	Inner   struct{ A, B int }
	request *int
}

// answering is a peer that always sends the same reply.
type answering struct {
	raftiface.Peer
	reply reply
}

func (p answering) Call(_ string, _, to any) bool {
	reflect.ValueOf(to).Elem().Set(reflect.ValueOf(p.reply))
	return true
}

func TestReplyKeepsFieldsThatAreNotSent(t *testing.T) {
	// Gob sends empty maps, but no empty slices.
	sent := reply{Term: 2, Entries: []int{}, Data: map[string]int{}, At: time.Unix(1, 0)}
	sent.Inner.A = 3
	got := reply{Term: 1, Success: true, Entries: []int{7}, request: new(int)}
	got.Inner.B = 4
	want := got
	want.Term, want.Data, want.At, want.Inner.A = 2, sent.Data, sent.At, 3
	p := peer{Peer: answering{reply: sent}, life: &life{}}
	require.True(t, p.Call("Raft.AppendEntries", nil, &got))
	require.Equal(t, want, got)
}
