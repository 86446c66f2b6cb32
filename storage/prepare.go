//go:build linux && (amd64 || arm64)

package storage

import (
	"flag"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/goruntime"
)

var (
	ownFlags = regexp.MustCompile(`^-test\.(run|v|testlogfile|gocoverdir|\w*profile)=`) // belong to the first program
	frame    = regexp.MustCompile(`(?m)^(=== |--- )[^/\n]*\n|^(PASS|FAIL|ok|exit status)\b.*\n|^\s+\S+\.go:\d+: `)
)

var repetitions sync.Map // by name of the test

// repetition returns how often the test has run before, because of the flag -count.
func repetition(t *testing.T) uint64 {
	n, _ := repetitions.LoadOrStore(t.Name(), new(atomic.Uint64))
	return n.(*atomic.Uint64).Add(1) - 1
}

// Prepare reports whether this program can see system calls. If it lacks the runtime of raftcheck exact, Prepare runs
// the test again in a program that has it, and reports the result. The test must then return.
func Prepare(t *testing.T) bool {
	t.Helper()
	if bubble.IsExact() {
		return true
	}
	if repetition(t) > 0 {
		return false // The other program has made all repetitions.
	}
	dir := t.TempDir()
	toolchain, err := goruntime.Exact(dir)
	if err != nil {
		t.Fatal(err)
	}
	overlay, err := toolchain.WriteOverlay(dir)
	if err != nil {
		t.Fatal(err)
	}
	run := "-test.run=^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	if pattern := strings.Split(flag.Lookup("test.run").Value.String(), "/"); len(pattern) > strings.Count(run, "/")+1 {
		run += "/" + strings.Join(pattern[strings.Count(run, "/")+1:], "/")
	}
	args := slices.DeleteFunc(slices.Clone(os.Args[1:]), ownFlags.MatchString)
	command := exec.Command(toolchain.Go, append([]string{"test", "-v", "-vet=off", "-overlay=" + overlay, ".", "-args", run}, args...)...)
	command.Env = append(os.Environ(), toolchain.Env...)
	output, err := command.CombinedOutput()
	text := strings.TrimSpace(frame.ReplaceAllString(string(output), ""))
	if err != nil || !strings.Contains(string(output), "--- PASS: "+t.Name()+" ") && !strings.Contains(string(output), "--- SKIP") {
		t.Fatal(text)
	}
	t.Log(text)
	return false
}
