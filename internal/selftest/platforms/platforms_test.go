//go:build linux && amd64

// Package platforms runs raftcheck for Windows under Wine, and for arm64 under qemu.
package platforms

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/base/project"
	"github.com/raftcheck/raftcheck/internal/goruntime"
	"github.com/raftcheck/raftcheck/internal/run/cli"
	"github.com/raftcheck/raftcheck/internal/run/results"
	"github.com/raftcheck/raftcheck/internal/selftest/testenv"
)

const subject = "internal/selftest/platforms/testdata/subject"

// stacksIfHung makes a test binary say where it hangs. Only go test gives it a timeout by default.
const stacksIfHung = "-test.timeout=5m"

// newShell returns a shell in the root of this module.
func newShell(t *testing.T) shell {
	root, err := project.Source()
	require.NoError(t, err)
	return shell{t: t, dir: root}
}

// build compiles the test of a package for a platform such as "windows/amd64", and returns the binary.
func (s shell) build(platform, pkg string) string {
	goos, goarch, _ := strings.Cut(platform, "/")
	binary := filepath.Join(s.t.TempDir(), "test.exe")
	s.with("GOOS="+goos, "GOARCH="+goarch).run(0, "go", "test", "-c", "-vet=off", "-o", binary, "./"+pkg)
	return binary
}

// exact returns a shell whose go command has the runtime of raftcheck exact.
func (s shell) exact() shell {
	toolchain, err := goruntime.Go(s.t.TempDir())
	require.NoError(s.t, err)
	return s.with(toolchain.Env...)
}

func TestPlatforms(t *testing.T) {
	testenv.Slow(t, "compiles for two other platforms")
	testenv.NeedCommands(t, "qemu-aarch64")
	w := newWine(t)

	for _, suite := range []string{"election", "agreement", "persistence", "unreliable"} {
		output := w.in("suites/"+suite).run(0, wineBinary, w.build("windows/amd64", "suites/"+suite),
			stacksIfHung, "-test.run=4[A-D]", "-raft.isolate") // Without Go, it cannot tell that workers are safe.
		require.NotContains(t, output, "own process", "worker processes must work")
	}

	dir := t.TempDir()
	output := w.in(subject).run(1, wineBinary, w.build("windows/amd64", subject), "-test.v", stacksIfHung,
		"-test.run=TestForgetful//Persist1", "-raft.seeds=4", "-raft.artifacts="+windowsPath(dir))
	require.Contains(t, output, "replayed:  same trace")
	output = w.run(cli.Failed, "go", "run", project.Command, "replay", filepath.Join(dir, "persistence-Persist1-seed1"))
	require.Contains(t, output, "same run as the saved one", "on Linux")

	// traces returns the hash of each run on a platform.
	traces := func(platform string, launcher []string, path func(string) string) map[string]string {
		dir := t.TempDir()
		w.in(subject).run(0, append(launcher, w.exact().build(platform, subject), "-test.run=TestMapOrder",
			"-raft.run=ReElection|Rejoin|Persist1|UnreliableAgree|snapshot/Basic|Swarm", "-raft.seeds=2",
			stacksIfHung, "-raft.artifacts="+path(dir))...)
		r, err := results.Read(dir)
		require.NoError(t, err)
		all := map[string]string{}
		for _, run := range r.Runs {
			all[fmt.Sprint(run.Name(), " ", run.Seed)] = run.Trace
		}
		return all
	}
	want := traces("linux/amd64", nil, filepath.Clean)
	require.GreaterOrEqual(t, len(want), 12)
	// If one thread forks while another holds a lock of qemu 7, the child never gets that lock. A test that finds
	// neither go nor sh starts no process, and it could not start a worker under qemu anyway.
	qemu := []string{"qemu-aarch64", "-E", "PATH="}
	require.Equal(t, want, traces("linux/arm64", qemu, filepath.Clean))
	require.Equal(t, want, traces("windows/amd64", []string{wineBinary}, windowsPath))
}

// crlfCopy returns a copy of this module whose text files end their lines as on Windows.
func crlfCopy(t *testing.T) shell {
	s := newShell(t)
	dir := t.TempDir()
	for name := range strings.Lines(s.run(0, "git", "ls-files", "--cached", "--others", "--exclude-standard")) {
		name = strings.TrimSpace(name)
		text, err := os.ReadFile(filepath.Join(s.dir, name))
		require.NoError(t, err)
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o777))
		if isBinary := bytes.Contains(text, []byte{0}); !isBinary {
			text = bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n"))
		}
		s.in(dir).write(name, string(text))
	}
	return s.in(dir)
}

// TestCommandsOnWindows runs the README's gate and the lab tutorial's first failure, from a copy with CRLF.
func TestCommandsOnWindows(t *testing.T) {
	testenv.Long(t, "builds Go for Windows, and runs it under Wine")
	source := crlfCopy(t)
	lab := filepath.Join(t.TempDir(), "my lab")
	newShell(t).run(0, "examples/tutorial/create-lab.sh", lab)
	bin := t.TempDir()
	source.with("GOOS=windows").run(0, "go", "build", "-o", bin+"/", "./internal/selftest/platforms/testdata/silent")
	w := newWine(t).withGo()
	w.in(source.dir).run(0, wineBinary, "go", "build", "-o", windowsPath(bin), "./cmd/raftcheck")
	raftcheck := filepath.Join(bin, "raftcheck.exe")

	output := w.run(cli.NotChecked, wineBinary, raftcheck, "run", "--", windowsPath(filepath.Join(bin, "silent.exe")))
	require.Contains(t, output, "the node wrote nothing")

	w.in(source.dir).run(0, wineBinary, "go", "test", "-vet=off", "./suites/election")
	example := w.in(filepath.Join(source.dir, "examples", "external"))
	example.run(0, wineBinary, "go", "build", "-o", "bin/", "tool")
	example.run(cli.Passed, wineBinary, `bin\raftcheck.exe`, "ci", "-for", "2m", "./...")

	output = w.in(lab).run(cli.Failed, wineBinary, raftcheck, "lab", "src")
	replay := regexp.MustCompile(`replay: (.*)`).FindStringSubmatch(output)
	require.NotNil(t, replay, output)
	w.in(lab).write("replay.bat", "@"+replay[1]+"\r\n")
	require.Contains(t, w.in(lab).run(cli.Failed, wineBinary, "cmd", "/c", "replay.bat"), "STILL FAILS")
}
