package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/launch"
)

func historyFile(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "history")
	require.NoError(t, os.WriteFile(name, []byte(text), 0o666))
	return name
}

func TestCheck(t *testing.T) {
	const edn = "checker/testdata/edn/"
	file := func(text string) []string { return []string{historyFile(t, text)} }
	noHistory := historyFile(t, "Shopping list\n")
	jsonl := historyFile(t, `{"id":1,"client":0,"replica":0,"call":"1s","return":"2s",`+
		`"input":{"kind":"get","key":"x"},"outcome":"done","output":{}}`)
	event := func(process, kind, f, value string, second int) string {
		const format = `{"process":%s,"type":%q,"f":%q,"key":"x","value":%s,"time":%d000000000}` + "\n"
		return fmt.Sprintf(format, process, kind, f, value, second)
	}
	put := event("0", "invoke", "put", "1", 1) + event("0", "ok", "put", "1", 2)
	call := event(`"2"`, "invoke", "get", "null", 3)
	for _, c := range []struct {
		args []string
		exit int
		says string
	}{
		{[]string{edn + "linearizable.edn"}, launch.Passed, "linearizable (operations: "},
		{[]string{edn + "keyed.edn"}, launch.Passed, "linearizable (operations: "},
		{[]string{jsonl}, launch.Passed, "linearizable (operations: 1), decided by Porcupine\n"},
		{file(put), launch.Passed, "note: no operation returned a value"},
		{[]string{edn + "stale-read.edn"}, launch.Failed, `get(register) by client 1, [line 7, line 8], returned "1"`},
		{file(put + call + event(`"2"`, "ok", "get", "null", 4)), launch.Failed, "by client 2, [3.000s, 4.000s]"},
		{file(call), launch.NotChecked, "none of 1 operations has a result"},
		{file(""), launch.NotChecked, "none of 0 operations has a result"},
		{file("{:process :nemesis, :type :info}"), launch.NotChecked, "none of 0 operations has a result"},
		{[]string{noHistory}, launch.NotChecked, noHistory + ": line 1: "},
		{[]string{"missing.edn"}, launch.NotChecked, "open missing.edn"},
		{[]string{"-for", "0", jsonl}, launch.NotChecked, "-for: want a time above 0, got 0s"},
		{[]string{"-o", jsonl, jsonl}, launch.NotChecked, "the drawing would replace the history"},
		{nil, launch.NotChecked, "want one history, got 0"},
	} {
		var out bytes.Buffer
		exit := run(t.Context(), append([]string{"check"}, c.args...), &out, &out)
		require.Equal(t, c.exit, exit, "%v: %s", c.args, &out)
		require.Contains(t, out.String(), c.says)
	}
}

// A history must not control the terminal, or begin a line with a command of GitHub.
func TestCheckEscapesTheHistory(t *testing.T) {
	const stale = `{:process 0 :type :invoke :f :put :key K :value V} {:process 0 :type :ok :f :put}
		{:process 0 :type :invoke :f :get :key K} {:process 0 :type :ok :f :get}`
	for _, evil := range []string{`"\u001b[2J"`, `"\r::warning::x"`, `"\n::warning::x"`, "a\x1bc", `"\u202e"`} {
		for _, text := range []string{
			strings.NewReplacer("K", evil, "V", evil).Replace(stale),
			evil,
			"{:process " + evil + "}",
			"{:process 0 :type " + evil + "}",
			"{:process 0 :type :invoke :f " + evil + "}",
		} {
			var out bytes.Buffer
			require.NotEqual(t, launch.Passed, run(t.Context(), []string{"check", historyFile(t, text)}, &out, &out))
			require.NotRegexp(t, "[\x1b\r\u202e]|\n::", out.String())
		}
	}
}

func TestCheckEndsWhenInterrupted(t *testing.T) {
	input, open, err := os.Pipe()
	require.NoError(t, err)
	defer input.Close()
	defer open.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var out bytes.Buffer
	exit := run(ctx, []string{"check", fmt.Sprint("/dev/fd/", input.Fd())}, &out, &out)
	require.Equal(t, launch.NotChecked, exit)
	require.Contains(t, out.String(), "context canceled")
}

func TestCheckDrawsTheHistory(t *testing.T) {
	page := filepath.Join(t.TempDir(), "history.html")
	var out bytes.Buffer
	args := []string{"check", "-o", page, "checker/testdata/edn/stale-read.edn"}
	require.Equal(t, launch.Failed, run(t.Context(), args, &out, &out))
	html, err := os.ReadFile(page)
	require.NoError(t, err)
	require.Contains(t, string(html), "<html")
}
