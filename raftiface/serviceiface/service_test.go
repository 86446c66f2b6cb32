package serviceiface_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/serviceiface"
)

func TestServiceHasTheOptionsOfARaft(t *testing.T) {
	service := serviceiface.Service{
		Name:      "good",
		Start:     func(serviceiface.ServerEnv) (serviceiface.Server, error) { return nil, errors.New("no server") },
		NewClient: func(serviceiface.ClientEnv) serviceiface.Client { return nil },
		Options:   raftiface.Options{Efficient: true, UnlockedSaves: true, WallTimeout: time.Minute},
	}
	require.NoError(t, service.Validate())
	require.Equal(t, service.Options, service.Implementation().Options)

	service.WallTimeout = -time.Second
	require.ErrorContains(t, service.Validate(), "wall timeout is negative: -1s")
}
