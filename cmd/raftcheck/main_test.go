package main

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/cli"
)

func TestHelp(t *testing.T) {
	for _, c := range []struct {
		args []string
		exit int
		out  string
	}{
		{nil, cli.NotChecked, ""},
		{[]string{"help"}, cli.Passed, ""},
		{[]string{"-h"}, cli.Passed, ""},
		{[]string{"judge"}, cli.NotChecked, "raftcheck: there is no subcommand \"judge\"\n"},
		{[]string{"lab", "-h"}, cli.Passed, "usage: raftcheck lab "},
		{[]string{"run", "-h"}, cli.Passed, "usage: raftcheck run "},
	} {
		var stdout, stderr bytes.Buffer
		require.Equal(t, c.exit, dispatch(t.Context(), c.args, &stdout, &stderr), "%v", c.args)
		out, other := &stdout, &stderr
		if c.exit != cli.Passed {
			out, other = other, out
		}
		require.Contains(t, out.String(), c.out)
		require.Empty(t, other.String())
		if len(c.args) < 2 {
			require.Contains(t, out.String(), "raftcheck lab ~/6.5840/src\n")
		}
	}
}

func TestVersionAndHelpOfASubcommand(t *testing.T) {
	for args, want := range map[string]string{"version": `^raftcheck \S+ go1\.`, "help ci": "^usage: raftcheck ci "} {
		var stdout strings.Builder
		require.Zero(t, dispatch(t.Context(), strings.Fields(args), &stdout, io.Discard))
		require.Regexp(t, want, stdout.String())
	}
}
