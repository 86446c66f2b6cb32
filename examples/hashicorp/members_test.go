package main

import (
	"context"
	"testing"

	"github.com/raftcheck/raftcheck/raftiface/programiface"
	"github.com/raftcheck/raftcheck/suites/programtest"
)

// TestForgottenMember passes only if raftcheck finds that a removed server still counts for the quorum.
func TestForgottenMember(t *testing.T) {
	if testing.Short() {
		t.Skip("takes minutes")
	}
	p := server()
	p.Connect = func(ctx context.Context, n programiface.Node) (programiface.Connection, error) {
		c, err := connect(ctx, n)
		c.Leave = func(context.Context, programiface.Node) error { return nil }
		return c, err
	}
	programtest.ExpectFailure(t, p, "programs/Members", "Service Liveness", 3)
}
