package main

import (
	"context"
	"testing"

	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/suites"
)

// TestForgottenMember passes only if raftcheck finds that a removed server still counts for the quorum. Run it with
// -run TestForgottenMember//Members.
func TestForgottenMember(t *testing.T) {
	if testing.Short() {
		t.Skip("takes minutes")
	}
	p := server()
	p.Connect = func(ctx context.Context, n raftiface.Node) (raftiface.Connection, error) {
		c, err := connect(ctx, n)
		c.Leave = func(context.Context, raftiface.Node) error { return nil }
		return c, err
	}
	p.Known = []raftiface.KnownIssue{
		{Scenario: "programs/Members", Property: "Service Liveness", Reason: "Leave does nothing"},
	}
	suites.RunProgram(t, p)
}
