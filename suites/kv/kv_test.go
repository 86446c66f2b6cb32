package kv_test

import (
	"testing"
	"time"

	example "github.com/raftcheck/raftcheck/examples/kv"
	"github.com/raftcheck/raftcheck/internal/gotest"
	"github.com/raftcheck/raftcheck/internal/worker"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/suites/kv"
	"github.com/stretchr/testify/require"
)

func TestKV(t *testing.T) { gotest.RunService(t, example.Service(), kv.Suite) }

// A slowClient takes long to return from a Put, after a server has answered it.
type slowClient struct{ raftiface.Client }

func (c slowClient) Put(key, value string) error {
	err := c.Client.Put(key, value)
	if value == "10" {
		time.Sleep(7 * time.Second)
	}
	return err
}

// TestWaitingForSnapshotBlamesOnlyTheFormerLeader has a wait that the former leader does not cause.
func TestWaitingForSnapshotBlamesOnlyTheFormerLeader(t *testing.T) {
	service := example.Service()
	newClient := service.NewClient
	service.NewClient = func(env raftiface.ClientEnv) raftiface.Client { return slowClient{newClient(env)} }
	sc, err := kv.Suite.Find("WaitingForSnapshot", "")
	require.NoError(t, err)
	w := worker.Worker{Case: worker.Case{Scenario: sc}, Service: &service, T: t}
	for seed := range uint64(3) {
		r := w.Execute(worker.Options{}, seed, false).Run
		require.Nil(t, r.Failure, "%v", r.Failure)
		require.Empty(t, r.NotReached)
	}
}
