package program

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/saved"
)

func TestChangedTest(t *testing.T) {
	hashes := func(old, new string) map[string]string {
		dir := t.TempDir()
		for name, text := range map[string]string{
			"a.yaml": "name: mine\ncommand: python3 {{.Dir}}/server.py {{.Dir}}/a.conf --snapshot=10\n" +
				"client: {command: python3 client.py server.py}\n",
			"server.py": "buggy()\n", "client.py": "read()\n", "a.conf": "batch 5\n",
		} {
			text = strings.ReplaceAll(text, old, new)
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o666))
		}
		hashes, err := hashTest(filepath.Join(dir, "a.yaml"))
		require.NoError(t, err)
		return hashes
	}
	f := saved.Failure{Test: hashes("", "")}

	for _, c := range []struct{ old, new, want string }{
		{"=10", "=10000", "the field command of the YAML file"},
		{"name: mine", "env: {A: b}", "the field env of the YAML file"},
		{"batch 5", "batch 1", "the file a.conf"},
		{"read()", "cached()", "the file client.py"},
		{"buggy()", "correct()", ""},
		{"mine", "ours", ""},
		{"\n", "\n\n# a comment\n", ""},
	} {
		require.Equal(t, c.want, strings.Join(f.ChangedTest(hashes(c.old, c.new)), ", "))
	}
}
