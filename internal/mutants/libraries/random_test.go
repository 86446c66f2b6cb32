package libraries

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/results"
)

var (
	mutantsFlag  = flag.Int("mutants", 0, "run TestRandomMutants with this many mutants of each library")
	sampleFlag   = flag.Uint64("sample", 1, "the seed that chooses the mutants")
	ownTestsFlag = flag.Bool("own-tests", false, "also run the library's own tests on each mutant")
)

// A target is a library whose mutants the suites should kill.
type target struct {
	adapter string // the directory below adapters
	module  string
	test    string   // the adapter's test with a user's default run
	files   []string // the files that implement the protocol
}

var targets = []target{
	{
		adapter: "etcdraft",
		module:  "go.etcd.io/raft/v3",
		test:    "TestRaftWithPreVote",
		files: []string{
			"raft.go", "rawnode.go", "log.go", "log_unstable.go", "read_only.go", "confchange/confchange.go",
			"quorum/joint.go", "tracker/inflights.go", "tracker/progress.go", "tracker/tracker.go",
		},
	},
	{
		adapter: "hashicorpraft",
		module:  "github.com/hashicorp/raft",
		test:    "TestRaft",
		files:   []string{"raft.go", "replication.go", "commitment.go", "configuration.go", "snapshot.go", "fsm.go"},
	},
}

// TestRandomMutants measures how many random mutants of each library a default run kills. A survivor does not fail
// the test, because only a reader can tell whether it is equivalent to the original.
func TestRandomMutants(t *testing.T) {
	if *mutantsFlag <= 0 {
		t.Skip("this is a benchmark; run it with -mutants=20")
	}
	for _, target := range targets {
		t.Run(target.adapter, func(t *testing.T) { newTestbed(t, target).measure(t) })
	}
}

// A testbed is a temporary copy of a library, with which its adapter is built.
type testbed struct {
	target
	adapterDir string
	libraryDir string
	workspace  string // the go.work file that connects them
}

func newTestbed(t *testing.T, target target) testbed {
	adapterDir, err := filepath.Abs(filepath.Join("..", "..", "..", "adapters", target.adapter))
	require.NoError(t, err)
	libraryDir, workspace := copyLibrary(t, adapterDir, target.module)
	return testbed{target: target, adapterDir: adapterDir, libraryDir: libraryDir, workspace: workspace}
}

// measure has a subtest for each mutant, and logs the totals.
func (b testbed) measure(t *testing.T) {
	// Otherwise every mutant would count as killed.
	verdict, reason := b.runSuites(t)
	require.Equal(t, results.Passed, verdict, "the unchanged library must pass: %s", reason)
	if *ownTestsFlag {
		require.NoError(t, b.runOwnTests(), "the unchanged library must pass its own tests")
	}

	verdicts := map[results.Verdict]int{}
	killedByOwnTests := 0
	for i, m := range b.sample(t) {
		t.Run(fmt.Sprint(i+1), func(t *testing.T) {
			b.plant(t, m)
			verdict, reason := b.runSuites(t)
			verdicts[verdict]++
			t.Logf("%v\n%s", m, reason)
			if !*ownTestsFlag {
				return
			}
			if err := b.runOwnTests(); err != nil {
				killedByOwnTests++
				t.Log("killed by the library's own tests")
			}
		})
	}

	t.Logf("%d killed, %d survived, %d without a verdict",
		verdicts[results.Failed], verdicts[results.Passed], verdicts[results.NotChecked])
	if *ownTestsFlag {
		t.Logf("the library's own tests killed %d", killedByOwnTests)
	}
}

// sample returns the mutants that the flags choose. A larger sample with the same seed begins with the smaller one.
func (b testbed) sample(t *testing.T) (all []mutant) {
	for _, name := range b.files {
		source, err := os.ReadFile(filepath.Join(b.libraryDir, name))
		require.NoError(t, err)
		mutants, err := mutantsOf(name, string(source))
		require.NoError(t, err)
		all = append(all, mutants...)
	}

	random := rand.New(rand.NewPCG(*sampleFlag, 0))
	random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:min(len(all), *mutantsFlag)]
}

// plant adds a mutant to the library until the test ends.
func (b testbed) plant(t *testing.T, m mutant) {
	editUntilCleanup(t, filepath.Join(b.libraryDir, m.file), m.apply)
}

// runSuites makes a default run up to its first failure, and describes the verdict. A failure that a known issue
// excuses is not a kill.
func (b testbed) runSuites(t *testing.T) (verdict results.Verdict, reason string) {
	dir := t.TempDir()
	command := exec.Command("go", "test", "-C", b.adapterDir, "-vet=off", "-failfast", "-timeout=30m", ".",
		"-run=^"+b.test+"$", "-raft.isolate", "-raft.artifacts="+dir)
	command.Env = append(os.Environ(), "GOWORK="+b.workspace, "RAFTCHECK_TESTS=long")
	output, _ := command.CombinedOutput() // The results have the verdict.
	found, err := results.Read(dir)
	require.NoError(t, err, "%s", output)

	switch found.Verdict() {
	case results.Failed:
		run := found.Groups()[0].Runs[0]
		reason = fmt.Sprintf("killed by %s, seed %d: %s", run.Name(), run.Seed, run.Signature)
	case results.NotChecked:
		reason = fmt.Sprint("no verdict: ", found.Gaps())
	default:
		reason = "SURVIVED"
	}
	return found.Verdict(), reason
}

// limitMemory runs a test binary with at most 2 GiB of data, because a mutant that loops may allocate without end.
const limitMemory = `-exec=sh -c 'ulimit -d 2097152 && exec "$0" "$@"'`

// runOwnTests returns an error if the library's own tests fail, hang or run out of memory.
func (b testbed) runOwnTests() error {
	command := exec.Command("go", "test", "-C", b.libraryDir, "-vet=off", "-failfast", "-timeout=5m",
		limitMemory, "./...")
	command.Env = append(os.Environ(), "GOWORK=off")
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, output)
	}
	return nil
}
