//go:build linux && (amd64 || arm64)

package storage

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/goruntime"
)

var (
	// ownFlags belong to the first program.
	ownFlags = regexp.MustCompile(`^-test\.(run|v|count|testlogfile|gocoverdir|\w*profile)=`)
	// frame matches what package testing prints around a test. Its subtests are indented.
	frame = regexp.MustCompile(`(?m)^(=== |--- |(PASS|FAIL|ok|exit status)\b).*\n`)

	packageDir, _ = os.Getwd() // before a test can change it
	prepared      sync.Map     // has the tests that run in a second program
)

// prepare reports whether this program can see system calls. If it lacks the runtime of raftcheck exact, prepare runs
// the test again in a program that has it, and reports the result. The test must then return.
func prepare(t *testing.T) bool {
	t.Helper()
	if bubble.IsExact() {
		return true
	}
	if _, isDone := prepared.LoadOrStore(t, true); isDone {
		return false // The other program has run the whole test.
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		t.Fatal("raftcheck cannot find the flags of this build. Run: raftcheck exact -- go test")
	}
	build, overlay := buildFlags(info.Settings, goCommand())
	toolchain, err := goruntime.GoWithOverlay(t.TempDir(), overlay)
	if err != nil {
		t.Fatal(err)
	}
	// Without a package, go test prints the output of tests that pass, too.
	args := slices.Concat([]string{"test", "-vet=off", fmt.Sprint("-v=", testing.Verbose())}, build,
		[]string{"-args", runFlag(t)}, slices.DeleteFunc(slices.Clone(os.Args[1:]), ownFlags.MatchString))
	command := exec.Command(toolchain.Go, args...)
	command.Dir, command.Env = packageDir, append(os.Environ(), toolchain.Env...)
	output, err := command.CombinedOutput()
	fmt.Print(frame.ReplaceAllString(string(output), ""))
	if err != nil || noTest.Match(output) {
		t.Errorf("the test did not pass with the runtime of raftcheck exact: %v", cmp.Or(err, errNoTest))
	}
	return false
}

var (
	noTest    = regexp.MustCompile(`\[no test files\]|no tests to run`)
	errNoTest = errors.New("the second build lacks the test; to build only once, run: raftcheck exact -- go test")
)

// runFlag selects a test, and those of its subtests that the user has selected.
func runFlag(t *testing.T) string {
	run := "-test.run=^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	depth := strings.Count(t.Name(), "/") + 1
	if pattern := strings.Split(flag.Lookup("test.run").Value.String(), "/"); len(pattern) > depth {
		run += "/" + strings.Join(pattern[depth:], "/")
	}
	return run
}

// A command is a command line with its working directory.
type command struct {
	args []string
	dir  string
}

// goCommand returns the go command that has started this process. It is empty if another program has.
func goCommand() command {
	parent := fmt.Sprint("/proc/", os.Getppid())
	line, _ := os.ReadFile(parent + "/cmdline")
	args := strings.Split(string(line), "\x00")
	dir, err := os.Readlink(parent + "/cwd")
	if err != nil || filepath.Base(args[0]) != "go" {
		return command{}
	}
	return command{args[1:], dir}
}

// value returns the value of a flag, or "".
func (c command) value(name string) (value string) {
	for i, arg := range c.args {
		arg = strings.Replace(arg, "--", "-", 1)
		if rest, ok := strings.CutPrefix(arg, name+"="); ok {
			value = rest
		} else if arg == name && i+1 < len(c.args) {
			value = c.args[i+1]
		}
	}
	return value
}

// path returns the value of a flag as an absolute path, or "".
func (c command) path(name string) string {
	value := c.value(name)
	if value == "" || filepath.IsAbs(value) {
		return value
	}
	return filepath.Join(c.dir, value)
}

// buildFlags returns the flags that decide which code a build has. The program knows most of them itself. The go
// command has the others.
func buildFlags(settings []debug.BuildSetting, c command) (flags []string, overlay string) {
	for _, s := range settings {
		if slices.Contains([]string{"-tags", "-race", "-msan", "-asan", "-trimpath", "-gcflags", "-ldflags"}, s.Key) {
			flags = append(flags, s.Key+"="+s.Value)
		}
	}
	for _, name := range []string{"-ldflags", "-mod"} { // With -trimpath, the program does not know its -ldflags.
		if value := c.value(name); value != "" {
			flags = append(flags, name+"="+value)
		}
	}
	if file := c.path("-modfile"); file != "" {
		flags = append(flags, "-modfile="+file)
	}
	return flags, c.path("-overlay")
}
