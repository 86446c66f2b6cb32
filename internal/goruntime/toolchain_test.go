package goruntime

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/base/project"
	"github.com/raftcheck/raftcheck/internal/selftest/testenv"
)

var allSets = []Set{exact, {
	Files:      os.DirFS("../linux/machineruntime"),
	Name:       "machine",
	ImportPath: project.Module + "/internal/linux/machineruntime",
}}

// TestVersionsThatFit checks this version of Go. CI runs it with several.
func TestVersionsThatFit(t *testing.T) {
	for _, set := range allSets {
		_, err := edit(set, t.TempDir())
		require.NoError(t, err)
	}
}

// TestRuntimeOfAnotherVersion has a standard library that raftcheck does not know.
func TestRuntimeOfAnotherVersion(t *testing.T) {
	goroot := t.TempDir()
	source := filepath.Join(goroot, "src", "runtime", "runtime2.go")
	require.NoError(t, os.MkdirAll(filepath.Dir(source), 0o777))
	require.NoError(t, os.WriteFile(source, []byte("package runtime\n"), 0o666))
	t.Setenv("GOROOT", goroot)
	t.Run("offline", func(t *testing.T) {
		withoutFallback(t)
		_, err := Exact(t.TempDir())
		require.ErrorIs(t, err, errUnknownRuntime)
		require.ErrorContains(t, err,
			" once in "+source+", found it 0 times\nraftcheck needs "+fallbackVersion+" instead: ")
		require.ErrorContains(t, err, "toolchain not available")
	})
	t.Run("online", func(t *testing.T) {
		testenv.Long(t, "downloads a version of Go")
		toolchain, err := Exact(t.TempDir())
		require.NoError(t, err)
		require.Contains(t, toolchain.Note, "raftcheck compiles with "+fallbackVersion)
		command := exec.Command(toolchain.Go, "version")
		command.Env = append(os.Environ(), toolchain.Env...)
		version, err := command.Output()
		require.NoError(t, err)
		require.True(t, strings.HasPrefix(string(version), "go version "+fallbackVersion+" "), "%s", version)
	})
}

// withoutFallback makes [fallbackVersion] unavailable, even if it is the version of Go that runs the test.
func withoutFallback(t *testing.T) {
	t.Setenv("GOPROXY", "off")
	t.Setenv("GOMODCACHE", t.TempDir())
	before := fallbackVersion
	fallbackVersion = "go1.25.0" // too old to build this module, so it is never the installed one
	t.Cleanup(func() { fallbackVersion = before })
}

// forgetTested makes the installed version of Go look like a later one.
func forgetTested(t *testing.T) {
	before := tested
	tested = []string{"go1.1"}
	t.Cleanup(func() { tested = before })
}

func TestEditsCompile(t *testing.T) {
	testenv.Long(t, "compiles the runtime twice")
	forgetTested(t)
	TestVersionsThatFit(t)
}

// TestEditsThatDoNotCompile has a standard library that all hunks fit, but that lacks a function for the added files.
func TestEditsThatDoNotCompile(t *testing.T) {
	testenv.Slow(t, "copies the standard library")
	forgetTested(t)
	settings, err := goEnv(nil)
	require.NoError(t, err)
	goroot := t.TempDir()
	require.NoError(t, os.Symlink(filepath.Join(settings.GOROOT, "pkg"), filepath.Join(goroot, "pkg")))
	require.NoError(t, os.CopyFS(filepath.Join(goroot, "src"), os.DirFS(filepath.Join(settings.GOROOT, "src"))))
	source := filepath.Join(goroot, "src", "runtime", "tracestack.go")
	text, err := os.ReadFile(source)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(source, bytes.ReplaceAll(text, []byte("fpTracebackPCs"), []byte("renamed")), 0o666))
	t.Setenv("GOROOT", goroot)
	t.Setenv("GOTOOLCHAIN", "local")
	withoutFallback(t)

	_, err = Exact(t.TempDir())
	require.ErrorIs(t, err, errUnknownRuntime)
	require.ErrorContains(t, err, "undefined: fpTracebackPCs")
	require.ErrorContains(t, err, "raftcheck needs "+fallbackVersion+" instead: ")
}

func TestEditsOfEachRelease(t *testing.T) {
	for release, want := range map[string]struct {
		dir     string
		isKnown bool
	}{
		"go1.26.0":            {"versions/go1.26", true},
		"go1.26.8-X:nodwarf5": {"versions/go1.26", true},
		"go1.27.5":            {"versions/go1.26", true},
		"go1.27.99":           {"versions/go1.26", false},
		"go1.28rc1":           {"versions/go1.28", true},
		"go1.28.99":           {"versions/go1.28", false},
		"go1.29-devel_abcdef": {"versions/go1.28", false},
		"devel":               {"versions/go1.28", false},
	} {
		dir, err := dirOfVersion(release)
		require.NoError(t, err)
		require.Equal(t, want.dir, dir, release)
		require.Equal(t, want.isKnown, isKnownToCompile(release), release)
	}
	_, err := dirOfVersion("go1.25.3")
	require.ErrorIs(t, err, errUnknownRuntime)
}

// TestErrorOfTheDiskIsNoOtherVersion cannot write the changed files, as on a full disk.
func TestErrorOfTheDiskIsNoOtherVersion(t *testing.T) {
	_, err := Exact(filepath.Join(t.TempDir(), "missing"))
	require.ErrorIs(t, err, os.ErrNotExist)
	require.NotContains(t, err.Error(), fallbackVersion+" instead")
}

func TestUntestedVersionGetsNote(t *testing.T) {
	versions := []string{fallbackVersion, "go1.26.0", "go1.27rc1", "go1.26.8 X:nodwarf5", "go1.26.8-X:nodwarf5",
		"go1.28rc1", "go1.28.3"}
	for _, known := range versions {
		require.Empty(t, versionNote(known), known)
	}
	for _, unknown := range []string{"go1.29rc1", "go1.29.3", "devel go1.29-abcdef"} {
		require.Contains(t, versionNote(unknown), "With "+unknown+", a seed may not reproduce")
	}
}
