package goruntime

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestGoKeepsAnOverlay has an overlay of the user. The second round is a subcommand that runs in raftcheck exact.
func TestGoKeepsAnOverlay(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "with space")
	require.NoError(t, os.Mkdir(dir, 0o777))
	source, overlay := filepath.Join(dir, "added.go"), filepath.Join(dir, "overlay.json")
	require.NoError(t, os.WriteFile(source, []byte("package labrpc\n"), 0o666))
	replace := fmt.Sprintf(`{"Replace": {"../../labrpc/of_the_user.go": %q}}`, source)
	require.NoError(t, os.WriteFile(overlay, []byte(replace), 0o666))
	t.Setenv("GOFLAGS", `-buildvcs=false "--overlay=`+overlay+`"`)
	for range 2 {
		toolchain, err := Go(dir)
		require.NoError(t, err)
		for _, variable := range toolchain.Env {
			name, value, _ := strings.Cut(variable, "=")
			t.Setenv(name, value)
		}
		files, err := exec.Command(toolchain.Go, "list", "-f", "{{.GoFiles}}", "os", "../../labrpc").CombinedOutput()
		require.NoError(t, err, "%s", files)
		require.Contains(t, string(files), "raftcheck.go")
		require.Contains(t, string(files), "of_the_user.go")
	}
}
