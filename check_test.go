package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/launch"
)

func TestCheck(t *testing.T) {
	const edn = "checker/testdata/edn/"
	file := func(text string) string {
		name := filepath.Join(t.TempDir(), "history")
		require.NoError(t, os.WriteFile(name, []byte(text), 0o666))
		return name
	}
	noHistory := file("Shopping list\n")
	jsonl := file(`{"id":1,"client":0,"replica":0,"call":"1s","return":"2s","input":{"kind":"get","key":"x"},"outcome":"done","output":{}}`)
	const call = `{"process":0,"type":"invoke","f":"get","key":"x","time":3000000000}`
	for _, c := range []struct {
		args []string
		exit int
		says string
	}{
		{[]string{edn + "linearizable.edn"}, launch.Passed, "linearizable (operations: "},
		{[]string{edn + "keyed.edn"}, launch.Passed, "linearizable (operations: "},
		{[]string{jsonl}, launch.Passed, "linearizable (operations: 1)"},
		{[]string{edn + "stale-read.edn"}, launch.Failed, `get(register) by client 1, [line 7, line 8], returned "1"`},
		{[]string{file(call + `{"process":0,"type":"ok","f":"get","key":"x","value":"a","time":4000000000}`)}, launch.Failed, "[3.000s, 4.000s]"},
		{[]string{file(call)}, launch.NotChecked, "none of 1 operations has a result"},
		{[]string{noHistory}, launch.NotChecked, noHistory + ": line 1: "},
		{[]string{"missing.edn"}, launch.NotChecked, "open missing.edn"},
		{nil, launch.NotChecked, "want one history, got 0"},
	} {
		var out bytes.Buffer
		require.Equal(t, c.exit, run(t.Context(), append([]string{"check"}, c.args...), &out, &out), "%v: %s", c.args, &out)
		require.Contains(t, out.String(), c.says)
	}
}

func TestCheckDrawsTheHistory(t *testing.T) {
	page := filepath.Join(t.TempDir(), "history.html")
	var out bytes.Buffer
	require.Equal(t, launch.Failed, run(t.Context(), []string{"check", "-o", page, "checker/testdata/edn/stale-read.edn"}, &out, &out))
	html, err := os.ReadFile(page)
	require.NoError(t, err)
	require.Contains(t, string(html), "<html")
}
