package catalog_test

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/run/gotest"
	"github.com/raftcheck/raftcheck/internal/run/results"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/scenario/catalog"
	"github.com/raftcheck/raftcheck/internal/sim/cluster"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/suites"
)

func TestTablesAreComplete(t *testing.T) {
	names := map[string]bool{}
	for _, s := range catalog.Rafts() {
		require.NoError(t, s.Validate())
		require.False(t, names[s.Name], "two suites are called %s", s.Name)
		names[s.Name] = true
		require.NotEmpty(t, s.About)
		require.NotEmpty(t, s.Scenarios)
	}
}

func TestChoose(t *testing.T) {
	chosen, err := catalog.Choose([]string{"election"})
	require.NoError(t, err)
	require.Len(t, chosen, 1)
	require.Equal(t, "election", chosen[0].Name)

	chosen, err = catalog.Choose(nil)
	require.NoError(t, err)
	require.Len(t, chosen, len(catalog.Rafts()))

	_, err = catalog.Choose([]string{"elections"})
	require.ErrorContains(t, err, `there is no suite "elections"; there are `)
}

func TestNamedSuiteNeedsAScenario(t *testing.T) {
	chosen, err := catalog.Choose([]string{"election", "membership"})
	require.NoError(t, err)
	require.Nil(t, chosen[0].MissingFeatures(raft.Implementation().Features), "only one scenario needs more")
	require.Contains(t, chosen[1].MissingFeatures(raft.Implementation().Features), "Membership")
	require.Nil(t, chosen[1].MissingFeatures(raft.Full().Features))
}

// stepsOf returns the function of a scripted scenario.
func stepsOf(t *testing.T, suite scenario.Suite, name string) func(*cluster.Cluster) {
	t.Helper()
	sc, err := suite.Find(name, "")
	require.NoError(t, err)
	return sc.ForRaft()
}

// reference returns the reference Raft, with extensions only if the scenario needs them.
func reference(sc scenario.Scenario) raftiface.Implementation {
	if impl := raft.Implementation(); impl.Features.Missing(sc.Needs) == nil {
		return impl
	}
	return raft.Full()
}

// TestEveryMessageIsRead runs the first scenario of each suite. If messages could not be read, the
// rules would not check them.
func TestEveryMessageIsRead(t *testing.T) {
	for _, suite := range catalog.Rafts() {
		sc := suite.Scenarios[0]
		t.Run(suite.Name+"/"+sc.Name, func(t *testing.T) {
			_, r := gotest.RunSeed(t, reference(sc), suite.Name, sc, 3)
			require.NotZero(t, r.Rules.Sent)
			require.Equal(t, r.Rules.Sent, r.Rules.Read, "some messages cannot be read")
			require.Empty(t, r.Rules.IncompleteRules())
		})
	}
}

// everyNth scenario is run by TestSameSeedSameTrace.
const everyNth = 12

// TestSameSeedSameTrace runs some scenarios on one processor and on several. The trace may depend only
// on the seed.
func TestSameSeedSameTrace(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	n := 0
	for _, suite := range catalog.Rafts() {
		for _, sc := range suite.Scenarios {
			n++
			alone := sc.Replicas == 1 // it commits in the instant of the request
			if n%everyNth != 1 && !alone {
				continue
			}
			t.Run(suite.Name+"/"+sc.Name, func(t *testing.T) {
				var first results.Run
				for i, processors := range []int{1, 2, 4} {
					runtime.GOMAXPROCS(processors)
					r, _ := gotest.RunSeed(t, reference(sc), suite.Name, sc, 7)
					require.Nil(t, r.Failure)
					r.Wall = 0
					r.CPUTime = 0
					if i == 0 {
						first = r
					}
					require.Equal(t, first, r, "with %d processors", processors)
				}
				runtime.GOMAXPROCS(1)
				other, _ := gotest.RunSeed(t, reference(sc), suite.Name, sc, 8)
				require.NotEqual(t, first.Trace, other.Trace, "the trace does not depend on the seed")
			})
		}
	}
}

// One description serves all tests of an implementation, so its known issues may name the scenarios of another test.
func TestKnownIssuesOfOtherTests(t *testing.T) {
	impl := raft.Implementation()
	for _, name := range []string{"chaos/Ambush", "own/OldLeaderRestarts"} {
		issue := raftiface.KnownIssue{Property: "Claim", Scenario: name, Seeds: []uint64{7}, Reason: "an example"}
		impl.Known = append(impl.Known, issue)
	}

	suites.RunScenarios(t, impl, suites.Scenario{
		Name:     "Elects",
		Claim:    "A leader is elected.",
		Replicas: 3,
		Run:      func(c suites.Cluster) { c.CheckOneLeader() },
	})
}
