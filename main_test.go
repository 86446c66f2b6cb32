package main

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/launch"
)

func TestHelp(t *testing.T) {
	for _, c := range []struct {
		args []string
		exit int
		out  string
	}{
		{nil, launch.NotChecked, ""},
		{[]string{"help"}, launch.Passed, ""},
		{[]string{"-h"}, launch.Passed, ""},
		{[]string{"judge"}, launch.NotChecked, "raftcheck: there is no subcommand \"judge\"\n"},
		{[]string{"lab", "-h"}, launch.Passed, "usage: raftcheck lab "},
		{[]string{"run", "-h"}, launch.Passed, "usage: raftcheck run "},
	} {
		var stdout, stderr bytes.Buffer
		require.Equal(t, c.exit, run(t.Context(), c.args, &stdout, &stderr), "%v", c.args)
		out, other := &stdout, &stderr
		if c.exit != launch.Passed {
			out, other = other, out
		}
		require.Contains(t, out.String(), c.out)
		require.Empty(t, other.String())
		if len(c.args) < 2 {
			require.Contains(t, out.String(), "raftcheck lab ~/6.5840/src\n")
		}
	}
}
