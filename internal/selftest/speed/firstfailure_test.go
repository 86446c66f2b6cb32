package speed

import (
	"bufio"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var (
	bugsFlag   = flag.Int("bugs", 30, "the number of bugs in BenchmarkFirstFailure")
	sampleFlag = flag.Uint64("sample", 1, "the seed that draws them")
)

var (
	needsFeatures = regexp.MustCompile(`(?m)^Needs: features$`)
	needsMore     = regexp.MustCompile(`(?m)^Needs: (leases|service|shards)|^(Equivalent|Correct|Base):`)
	needsChance   = regexp.MustCompile(`(?m)^Caught-by: chaos/`)
)

// BenchmarkFirstFailure reports the median time until a default run on one core announces a bug of the corpus.
func BenchmarkFirstFailure(b *testing.B) {
	all := checkouts(b)
	patches := drawPatches(b, all)
	var binaries []string
	for _, c := range all {
		binaries = append(binaries, buildBugs(b, c, patches))
	}

	for b.Loop() {
		seconds := map[string][][]float64{} // by kind of bug, and then by checkout
		for n, patch := range patches {
			kind := "scripted"
			if needsChance.Match(readPatch(b, all[0], patch)) {
				kind = "random"
			}
			var pair []float64
			for _, binary := range binaries {
				pair = append(pair, untilFailure(b, binary, n).Seconds())
			}
			fmt.Printf("%s %s %.2f\n", kind, patch, pair)
			seconds[kind] = append(seconds[kind], pair)
			seconds["all"] = append(seconds["all"], pair)
		}

		b.ReportMetric(0, "ns/op")
		for kind, pairs := range seconds {
			b.ReportMetric(median(pairs, 0), kind+"-s")
			if len(all) > 1 {
				b.ReportMetric(median(pairs, 0)/median(pairs, 1), kind+"/base")
			}
		}
	}
}

func median(rows [][]float64, column int) float64 {
	var values []float64
	for _, row := range rows {
		values = append(values, row[column])
	}
	slices.Sort(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}

// corpus returns the directory of the checkout's bugs.
func (c checkout) corpus(b *testing.B) string {
	dirs, err := filepath.Glob(filepath.Join(c.root, "internal", "*", "corpus"))
	require.NoError(b, err)
	require.Len(b, dirs, 1)
	return dirs[0]
}

// readPatch returns nil if the checkout does not have the patch.
func readPatch(b *testing.B, c checkout, patch string) []byte {
	text, err := os.ReadFile(filepath.Join(c.corpus(b), patch))
	require.True(b, err == nil || os.IsNotExist(err), err)
	return text
}

// drawPatches returns bugs of the Raft that all checkouts have.
func drawPatches(b *testing.B, all []checkout) (patches []string) {
	files, err := filepath.Glob(filepath.Join(all[0].corpus(b), "*", "*.patch"))
	require.NoError(b, err)
	for _, file := range files {
		patch := filepath.Join(filepath.Base(filepath.Dir(file)), filepath.Base(file))
		lacksIt := func(c checkout) bool {
			text := readPatch(b, c, patch)
			return !strings.Contains(string(text), "\n--- a/raft/") || needsMore.Match(text)
		}
		if !slices.ContainsFunc(all, lacksIt) {
			patches = append(patches, patch)
		}
	}
	rand.New(rand.NewPCG(*sampleFlag, 1)).Shuffle(len(patches), func(i, j int) {
		patches[i], patches[j] = patches[j], patches[i]
	})
	return patches[:min(*bugsFlag, len(patches))]
}

// buildBugs returns a test binary with the function TestBugN for each patch.
func buildBugs(b *testing.B, c checkout, patches []string) (binary string) {
	var imports, tests strings.Builder
	for n, patch := range patches {
		dir := filepath.Join(c.user, fmt.Sprint("bug", n))
		require.NoError(b, os.CopyFS(filepath.Join(dir, "raft"), os.DirFS(filepath.Join(c.root, "raft"))))
		mustRun(b, in(dir, "git", "apply", filepath.Join(c.corpus(b), patch)), 0)
		constructor := "Implementation"
		if needsFeatures.Match(readPatch(b, c, patch)) {
			constructor = "Full"
		}
		fmt.Fprintf(&imports, "import bug%[1]d \"user/bug%[1]d/raft\"\n", n)
		fmt.Fprintf(&tests, "func TestBug%[1]d(t *testing.T) { suites.Run(t, bug%[1]d.%[2]s()) }\n", n, constructor)
	}
	const header = "package user\nimport \"testing\"\nimport \"github.com/raftcheck/raftcheck/suites\"\n"
	source := []byte(header + imports.String() + tests.String())
	require.NoError(b, os.WriteFile(filepath.Join(c.user, "bugs_test.go"), source, 0o666))

	binary = filepath.Join(c.user, "bugs.test")
	mustRun(b, in(c.user, c.raftcheck, "exact", "--", "go", "test", "-c", "-vet=off", "-o", binary), 0)
	return binary
}

// untilFailure returns the real time until a test prints its first failure, or until it ends.
func untilFailure(b *testing.B, binary string, bug int) time.Duration {
	command := in(filepath.Dir(binary), binary, fmt.Sprintf("-test.run=^TestBug%d$", bug), "-raft.seeds=0",
		"-raft.isolate", "-raft.artifacts="+b.TempDir())
	command.Env = append(os.Environ(), "GOMAXPROCS=1", "XDG_CACHE_HOME="+b.TempDir()) // without a last failure
	output, err := command.StdoutPipe()
	require.NoError(b, err)
	began := time.Now()
	require.NoError(b, command.Start())
	for lines := bufio.NewScanner(output); lines.Scan() && !strings.HasPrefix(lines.Text(), "failed: "); {
	}
	took := time.Since(began)
	_ = command.Process.Kill() // It may have ended.
	_ = command.Wait()
	return took
}
