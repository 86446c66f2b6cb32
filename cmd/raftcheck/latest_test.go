package main

import (
	"archive/zip"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/project"
	"github.com/raftcheck/raftcheck/internal/testenv"
)

// TestLatest runs go run …@latest in an empty directory. A module proxy in a directory has
// this checkout as the latest version. With -trimpath the program does not know where its source is, like a
// released one.
func TestLatest(t *testing.T) {
	testenv.Long(t, "compiles everything again")
	lab, err := filepath.Abs("internal/lab/testdata/2024/src")
	require.NoError(t, err)
	cache, err := exec.Command("go", "env", "GOMODCACHE").Output()
	require.NoError(t, err)
	command := exec.Command("go", "run", "-trimpath", project.Command+"@latest",
		"lab", "-run=election/InitialElection", lab)
	command.Dir = t.TempDir()
	command.Env = append(os.Environ(), "GOMODCACHE="+t.TempDir(), "GOFLAGS=-modcacherw", "GOSUMDB=off",
		"GOPROXY=file://"+moduleProxy(t)+",file://"+
			filepath.Join(strings.TrimSpace(string(cache)), "cache", "download"))
	output, err := command.CombinedOutput()
	require.NoError(t, err, "%s", output)
	require.Contains(t, string(output), "passed: 1 of 1 scenario passed")
}

// moduleProxy returns a directory with this module in the layout of the GOPROXY protocol.
func moduleProxy(t *testing.T) string {
	const version = "v0.99.0"
	t.Chdir("../..")
	proxy := t.TempDir()
	dir := filepath.Join(proxy, filepath.FromSlash(project.Module), "@v")
	require.NoError(t, os.MkdirAll(dir, 0o777))
	goMod, err := os.ReadFile("go.mod")
	require.NoError(t, err)
	for name, text := range map[string]string{
		"list":            version + "\n",
		version + ".info": `{"Version":"` + version + `"}`,
		version + ".mod":  string(goMod),
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o666))
	}
	file, err := os.Create(filepath.Join(dir, version+".zip"))
	require.NoError(t, err)
	defer file.Close()
	archive := zip.NewWriter(file)
	tracked, err := exec.Command("git", "ls-files").Output()
	require.NoError(t, err)
	files := strings.Fields(string(tracked))
	for _, name := range files {
		inOtherModule := slices.ContainsFunc(files, func(other string) bool {
			return path.Base(other) == "go.mod" && other != "go.mod" && strings.HasPrefix(name, path.Dir(other)+"/")
		})
		if inOtherModule {
			continue
		}
		data, err := os.ReadFile(name)
		require.NoError(t, err)
		w, err := archive.Create(project.Module + "@" + version + "/" + name)
		require.NoError(t, err)
		_, err = w.Write(data)
		require.NoError(t, err)
	}
	require.NoError(t, archive.Close())
	return proxy
}
