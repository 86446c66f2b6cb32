package goruntime

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDiff(t *testing.T) {
	const original = "package a\nvar x = 1\nvar xx = 1\n// twice\nvar y = 2\n// twice\n"
	src := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(src, "a.go"), []byte(original), 0o666))
	apply := func(diff string) (text string, err error) {
		hunks, err := parseDiff("d.diff", diff)
		texts := map[string]string{}
		for i := 0; i < len(hunks) && err == nil; i++ {
			err = hunks[i].apply(src, texts)
		}
		return texts["a.go"], err
	}

	text, err := apply("# Why.\n\n--- a.go\n@@ one\n-var x = 1\n+var x = 3\n@@\n // twice\n+// new\n var y = 2\n")
	require.NoError(t, err)
	require.Equal(t, "package a\nvar x = 3\nvar xx = 1\n// twice\n// new\nvar y = 2\n// twice\n", text)

	for diff, want := range map[string]string{
		"--- a.go\n@@\n-// twice\n": `d.diff:2: expected "// twice" once in .*a.go, found it 2 times`,
		"--- a.go\n@@\n-x = 1\n":    `found it 0 times`,
		"--- b.go\n@@\n-x\n":        `does not know the runtime .* d.diff:2: open `,
		"--- a.go\n-var x = 1\n":    `d.diff:2: want "--- FILE", then "@@"`,
		"--- a.go\n@@\nvar x = 1\n": `d.diff:3: want .* got "var x = 1"`,
	} {
		_, err := apply(diff)
		require.Error(t, err, diff)
		require.Regexp(t, want, err.Error())
	}
}
