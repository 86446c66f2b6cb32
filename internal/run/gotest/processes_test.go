package gotest

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/run/results"
	"github.com/raftcheck/raftcheck/internal/run/runfile"
	"github.com/raftcheck/raftcheck/internal/selftest/testenv"
)

// differs matches text that differs between two processes.
var differs = regexp.MustCompile(`0x[0-9a-f]+|(goroutine|bubble) \d+|\(\d+\.\d\ds\)|(?i:"(wall|cpu)\w*":)\d+|` +
	`in \d+\.\d s|"time":"[^"]*"|-raft.procs=\d`)

// progress matches the lines that a slow machine adds, and those that announce failures as they happen.
var progress = regexp.MustCompile(`(?m)^\d\w*s: .*\n|^failed: .*\n(( {3}| {5})\S.*\n)*`)

// TestSameResultsWithWorkers compares the output and the files of one process and of several.
func TestSameResultsWithWorkers(t *testing.T) {
	testenv.Slow(t, "starts many worker processes")
	const some = "(Passes|Fails|FailsOften|KnownFails|KnownOther)"
	for name, c := range map[string]struct {
		scenarios string
		flags     []string
	}{
		"seeds":    {some, []string{"-raft.seeds=9"}},
		"failfast": {"FailsOften", []string{"-raft.seeds=9", "-test.failfast"}},
		"panics":   {"Passes", []string{"-raft.seeds=9", "-child.panics"}},
		"isolate":  {some, []string{"-raft.seeds=9", "-raft.isolate"}},
		"reduce":   {"Reducible", []string{"-raft.seeds=2"}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			runWith := func(procs string) (output string, files map[string]string) {
				require.NoError(t, os.RemoveAll(dir))
				out, _ := runTests(t, c.scenarios, append(c.flags, procs, "-raft.artifacts="+dir)...)
				return differs.ReplaceAllString(progress.ReplaceAllString(out, ""), "T"), filesIn(t, dir)
			}
			output, files := runWith("-raft.procs=1")
			childOutput, childFiles := runWith("-raft.procs=3")
			require.Equal(t, strings.Split(output, "\n"), strings.Split(childOutput, "\n"))
			require.NotEmpty(t, files)
			require.Equal(t, slices.Sorted(maps.Keys(files)), slices.Sorted(maps.Keys(childFiles)))
			for path := range files {
				require.True(t, files[path] == childFiles[path], "%s differs", path)
			}
		})
	}
}

// TestEventsBeforeAnExit checks that the report has the messages before the implementation ended its process.
func TestEventsBeforeAnExit(t *testing.T) {
	dir := t.TempDir()
	out, passed := runTests(t, "Exits", "-raft.isolate", "-raft.artifacts="+dir)
	require.False(t, passed)
	require.Regexp(t, `child/Exits, seed 1: Exit at \d\.\d+s`, out)
	report := read(t, filepath.Join(dir, "child-Exits-seed1", runfile.ReportName), "")
	require.Contains(t, report, "accepted T")
	require.Regexp(t, `\| \d \| leader \|`, report)
}

// filesIn returns the contents of all files below a directory, except those with goroutines.
func filesIn(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	require.NoError(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && d.Name() != "stacks.txt" {
			lines := strings.Split(differs.ReplaceAllString(read(t, path, ""), "T"), "\n")
			if d.Name() == results.FileName { // Scenarios add their lines at the same time.
				slices.Sort(lines)
			}
			files[path] = strings.Join(lines, "\n")
		}
		return err
	}))
	return files
}

// TestWhenWorkersRunSeeds uses that the output of worker processes is not shown.
func TestWhenWorkersRunSeeds(t *testing.T) {
	for _, c := range []struct {
		processors string
		flags      []string
		here       bool
	}{
		{"4", []string{"-raft.seeds=3"}, true},
		{"4", []string{"-raft.seeds=4"}, false},
		{"1", []string{"-raft.seeds=4"}, false},
		{"1", []string{"-raft.seeds=4", "-raft.procs=2"}, false},
		{"4", []string{"-raft.seeds=2", "-raft.procs=2"}, false},
		{"4", []string{"-raft.seeds=4", "-raft.procs=1"}, true},
		{"4", []string{"-raft.procs=4"}, true},
		{"4", []string{"-raft.isolate"}, false},
		{"4", []string{"-raft.seeds=4", "-test.cpuprofile=" + filepath.Join(t.TempDir(), "profile")}, true},
	} {
		t.Setenv("GOMAXPROCS", c.processors)
		out, passed := runTests(t, "Prints", c.flags...)
		require.True(t, passed)
		require.Equal(t, c.here, strings.Contains(out, "printed with seed 1\n"),
			"%s processors, %v", c.processors, c.flags)
	}
}

// TestTimeLimit runs seeds for a time, in this process and in others.
func TestTimeLimit(t *testing.T) {
	for _, procs := range []string{"-raft.procs=1", "-raft.procs=3"} {
		out, passed := runTests(t, "Passes", "-raft.each=300ms", procs)
		require.True(t, passed)
		require.Regexp(t, `0 of \d+ seeds failed`, out)
	}
}
