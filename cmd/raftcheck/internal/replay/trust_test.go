package replay

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/saved"
	"github.com/raftcheck/raftcheck/internal/testenv"
)

func TestOnlyOwnCodeIsLocated(t *testing.T) {
	testenv.NeedCommands(t, "git")
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	root := t.TempDir()
	t.Chdir(root)
	require.NoError(t, os.CopyFS(root, fstest.MapFS{
		"tracked.yaml": {}, "tested.yaml": {}, "top.yaml": {}, "*.yaml": {},
		"art/run/a.yaml": {}, "art/evil/a.yaml": {},
	}))
	require.NoError(t, os.Symlink("art/run", "link"))
	require.NoError(t, exec.Command("git", "init").Run())
	require.NoError(t, exec.Command("git", "add", "tracked.yaml", "art/run").Run())
	require.NoError(t, saved.Trust(filepath.Join(root, "tested.yaml")))
	locate := func(dir, path string) error {
		r := replay{failure: &saved.Failure{Origin: saved.Origin{FrontEnd: saved.Program, Path: path}}}
		r.request.Dir = filepath.Join(root, dir)
		return r.locate(t.Context())
	}

	for _, here := range []string{".", "art", "art/run"} {
		t.Chdir(filepath.Join(root, here))
		for _, dir := range []string{"art/run", "link"} {
			require.NoError(t, locate(dir, "tracked.yaml"))
			require.NoError(t, locate(dir, "tested.yaml"))
			for _, path := range []string{"art/run/a.yaml", "link/a.yaml"} {
				require.ErrorContains(t, locate(dir, path), "in the failure's directory")
			}
			for _, path := range []string{"art/evil/a.yaml", "top.yaml", "*.yaml"} {
				require.ErrorContains(t, locate(dir, path), "Git does not track")
			}
		}
		require.NoError(t, locate("../elsewhere", "top.yaml"))
	}
}
