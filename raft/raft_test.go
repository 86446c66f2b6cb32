package raft

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/raftiface"
)

// unusedPeer is a link on which no message may be sent.
type unusedPeer struct{ raftiface.Peer }

func TestNewValidatesEnv(t *testing.T) {
	good := func() raftiface.Env {
		return raftiface.Env{
			Peers:     []raftiface.Peer{unusedPeer{}, nil, unusedPeer{}},
			Me:        1,
			Persister: &storage{},
			ApplyCh:   make(chan raftiface.ApplyMsg),
			Rand:      rand.New(rand.NewPCG(1, 2)),
		}
	}
	for want, change := range map[string]func(*raftiface.Env){
		"raft: Env.Peers is empty; a cluster has at least one server": func(e *raftiface.Env) { e.Peers = nil },
		"raft: Env.Me is -1, with 3 peers":                            func(e *raftiface.Env) { e.Me = -1 },
		"raft: Env.Me is 3, with 3 peers":                             func(e *raftiface.Env) { e.Me = 3 },
		"raft: Env.Peers[1] is nil":                                   func(e *raftiface.Env) { e.Me = 0 },
		"raft: Env.Persister is nil":                                  func(e *raftiface.Env) { e.Persister = nil },
		"raft: Env.ApplyCh is nil":                                    func(e *raftiface.Env) { e.ApplyCh = nil },
		"raft: Env.Rand is nil":                                       func(e *raftiface.Env) { e.Rand = nil },
	} {
		env := good()
		change(&env)
		r, err := New(env)
		require.EqualError(t, err, want)
		require.Nil(t, r)
		made, err := Implementation().Make(env)
		require.EqualError(t, err, want)
		require.True(t, made == nil, "not a nil *Raft in an interface")
	}
}

func TestImplementation(t *testing.T) {
	require.NoError(t, Implementation().Validate())
	require.Equal(t, "raftcheck/raft", Implementation().Name)
	require.True(t, Implementation().Features.Snapshots)
}

// Make has the signature of the 6.824 labs.
func TestMake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		applyCh := make(chan raftiface.ApplyMsg)
		r := Make([]raftiface.Peer{unusedPeer{}}, 0, &storage{}, applyCh)
		defer r.Kill()
		time.Sleep(maxElectionTimeout)
		synctest.Wait()
		index, term, ok := r.Start("x")
		require.True(t, ok)
		require.Equal(t, 1, index)
		require.Equal(t, 1, term)
		require.Equal(t, raftiface.ApplyMsg{CommandValid: true, Command: "x", CommandIndex: 1}, <-applyCh)
	})
	require.PanicsWithError(t, "raft: Env.Peers is empty; a cluster has at least one server", func() {
		Make(nil, 0, &storage{}, nil)
	})
}
