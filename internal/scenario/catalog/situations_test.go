package catalog_test

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	example "github.com/raftcheck/raftcheck/examples/kv"
	"github.com/raftcheck/raftcheck/internal/base/bubble"
	"github.com/raftcheck/raftcheck/internal/check/record"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/scenario/catalog"
	"github.com/raftcheck/raftcheck/internal/selftest/testenv"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/suites/kv"
)

// mustPass runs a scenario that must not fail. A scenario for services runs on the example.
func mustPass(t *testing.T, impl raftiface.Implementation, sc scenario.Scenario, seed uint64) (r *record.Result) {
	t.Helper()
	subject := scenario.Raft(impl)
	if sc.Groups > 0 {
		subject = scenario.Service(example.WithShards())
	} else if sc.ForRaft() == nil {
		subject = scenario.Service(example.Service())
	}
	r = subject.Play(t, sc, sim.Config{Seed: seed, Limits: bubble.Limits{Timeout: time.Minute, Memory: 2048}})
	require.Nil(t, r.Failure, "seed %d: %v", seed, r.Failure)
	return r
}

// forScenarios has a subtest for each scenario that is not random, or only for the named ones.
func forScenarios(t *testing.T, test func(t *testing.T, sc scenario.Scenario), names ...string) {
	found := 0
	for _, suite := range append(catalog.Rafts(), catalog.Services()...) {
		if suite.Name == kv.Lock.Name { // The example has no locks. The tests of package lab have one.
			continue
		}
		for _, sc := range suite.Scenarios {
			if name := suite.Name + "/" + sc.Name; sc.Vary == nil && (names == nil || slices.Contains(names, name)) {
				found++
				t.Run(name, func(t *testing.T) { test(t, sc) })
			}
		}
	}
	require.GreaterOrEqual(t, found, len(names), "a scenario of %v does not exist", names)
}

// TestReferenceReachesEachSituation wants two of three seeds, for the scenarios that need a certain result of an
// election. The long test wants three of five, for all scenarios.
func TestReferenceReachesEachSituation(t *testing.T) {
	want, seeds := 2, uint64(3)
	names := []string{"election/VotesMeetLaterTerm", "agreement/OldReplies", "agreement/ReelectedLeader",
		"agreement/Figure8Overwritten", "agreement/Figure8Committed", "snapshot/OldInstallReply"}
	if testenv.IsLong(t) {
		want = 3
		seeds = 5
		names = nil
	}
	forScenarios(t, func(t *testing.T, sc scenario.Scenario) {
		impl := raft.Implementation()
		if impl.Features.Missing(sc.Needs) != nil {
			impl = raft.Full()
		}
		var reasons []string
		for seed, reached := uint64(1), 0; reached < want; seed++ {
			require.LessOrEqual(t, seed, seeds, "reached with %d seeds, want %d: %q", reached, want, reasons)
			if why := mustPass(t, impl, sc, seed).NotReached; why == "" {
				reached++
			} else {
				t.Logf("seed %d: %s", seed, why)
				reasons = append(reasons, why)
			}
		}
	}, names...)
}

// A wrapped Raft is the reference with some other methods.
type wrapped struct{ *raft.Raft }

func (r wrapped) Receivers() []any { return []any{r.Raft} }

// wrapping returns the reference with all features, changed by wrap.
func wrapping(wrap func(r wrapped, env raftiface.Env) raftiface.Raft) raftiface.Implementation {
	impl := raft.Full()
	start := impl.Make
	impl.Make = func(env raftiface.Env) (raftiface.Raft, error) {
		r, err := start(env)
		return wrap(wrapped{r.(*raft.Raft)}, env), err
	}
	return impl
}

// A rotating Raft passes its leadership on every few seconds. Raft allows an election at any time.
type rotating struct {
	wrapped
	killed chan struct{}
}

func (r rotating) Kill() {
	r.Raft.Kill()
	close(r.killed)
}

func newRotating(reference wrapped, env raftiface.Env) raftiface.Raft {
	r := rotating{reference, make(chan struct{})}
	go func() {
		for turn := 1; ; turn++ {
			select {
			case <-time.After(3*time.Second + time.Duration(env.Me)*time.Millisecond):
				r.TransferLeadership((env.Me + turn) % len(env.Peers))
			case <-r.killed:
				return
			}
		}
	}()
	return r
}

func TestElectionsForOtherReasonsAreNotBlamed(t *testing.T) {
	forScenarios(t, func(t *testing.T, sc scenario.Scenario) { mustPass(t, wrapping(newRotating), sc, 1) },
		"election/IsolatedReplicaReturns", "leadership/LatePreVotes", "leadership/Busy", "transfer/Around",
		"transfer/Refused", "transfer/SuccessorGone", "transfer/LateRequest", "transfer/FarBehind",
		"membership/RemovedWhileAway", "membership/TransferToNonVoter", "membership/SuccessorDemoted",
		"snapshot/OldSnapshot")
}

// handingOn returns a Raft for three replicas. A leader that has won after a timeout soon transfers its leadership, to
// the replica that was not leader before. So a fault causes two elections, and the leader stays without faults.
func handingOn(transfers *atomic.Int64) raftiface.Implementation {
	var previous, handedTerm atomic.Int64
	return wrapping(func(reference wrapped, env raftiface.Env) raftiface.Raft {
		r, me := rotating{reference, make(chan struct{})}, int64(env.Me)
		go func() {
			for {
				select {
				case <-time.After(300*time.Millisecond + time.Duration(me)*time.Millisecond):
				case <-r.killed:
					return
				}
				switch term, leads := r.GetState(); {
				case !leads || int64(term) < handedTerm.Load():
				case int64(term) == handedTerm.Load():
					previous.Store(me)
				case r.TransferLeadership(int(3-me-previous.Load()) % 3):
					handedTerm.Store(int64(term) + 1)
					transfers.Add(1)
				}
			}
		}()
		return r
	})
}

// TestElectionBeforeADelayedSnapshotIsNotBlamed replaces the new leader while the link still holds the snapshot.
func TestElectionBeforeADelayedSnapshotIsNotBlamed(t *testing.T) {
	forScenarios(t, func(t *testing.T, sc scenario.Scenario) {
		var transfers atomic.Int64
		require.Empty(t, mustPass(t, handingOn(&transfers), sc, 1).NotReached)
		require.Greater(t, transfers.Load(), int64(2))
	}, "snapshot/OldSnapshot")
}

// A hesitant Raft refuses every second transfer, like a leader that waits until its successor has all entries.
type hesitant struct {
	wrapped
	requests *atomic.Int64
}

func (r hesitant) TransferLeadership(to int) bool {
	return r.requests.Add(1)%2 == 0 && r.Raft.TransferLeadership(to)
}

func TestLeaderMayRefuseATransferForAWhile(t *testing.T) {
	impl := wrapping(func(r wrapped, _ raftiface.Env) raftiface.Raft { return hesitant{r, new(atomic.Int64)} })
	forScenarios(t, func(t *testing.T, sc scenario.Scenario) { mustPass(t, impl, sc, 1) },
		"transfer/Around", "transfer/Refused", "transfer/SuccessorGone", "transfer/LateRequest",
		"membership/TransferToNonVoter")
}

// TestSituationThatIsNotReached has leaders that append a no-op, and messages that cannot be read. So the scenario
// cannot hold back the no-op, and the entry of Figure 8 is committed in step (c).
func TestSituationThatIsNotReached(t *testing.T) {
	impl := raft.Full()
	impl.Translate = func(string, any, bool) (raftiface.Message, bool) { return raftiface.Message{}, false }
	forScenarios(t, func(t *testing.T, sc scenario.Scenario) {
		why := mustPass(t, impl, sc, 1).NotReached
		require.Regexp(t, `^in step \(.\), S\d \(replica \d\) was not elected`, why)
	}, "agreement/Figure8Overwritten")
}
