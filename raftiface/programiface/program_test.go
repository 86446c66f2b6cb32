package programiface

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDynamicQuorumExcludesCorruption(t *testing.T) {
	validate := func(p Program) error {
		p.Name = "store"
		p.Command = "store"
		p.Args = func(Node) []string { return nil }
		p.Connect = func(context.Context, Node) (Connection, error) { return Connection{}, nil }
		return p.Validate()
	}

	require.NoError(t, validate(Program{DynamicQuorum: true}))
	require.NoError(t, validate(Program{DetectsCorruption: true}))
	require.ErrorContains(t, validate(Program{DynamicQuorum: true, DetectsCorruption: true}),
		"cannot be tested with a dynamic quorum")
}
