package catalog_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	example "github.com/raftcheck/raftcheck/examples/kv"
	"github.com/raftcheck/raftcheck/internal/base/bubble"
	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/record"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/scenario/catalog"
	"github.com/raftcheck/raftcheck/internal/selftest/testenv"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/suites/kv"
)

// TestChangesAccuseNoCorrectRaft adds random changes to random scenarios, one after the other, like a user of the page.
// Each change must match, and must leave the events before it as they are. -raft.seeds=N tries N times as many
// scenarios.
func TestChangesAccuseNoCorrectRaft(t *testing.T) {
	testenv.Slow(t, "reruns eight scenarios after each change")
	impl := raft.Implementation()
	var all []scenario.Scenario
	for _, suite := range catalog.Rafts() {
		for _, sc := range suite.Scenarios {
			if impl.Features.Missing(sc.Needs) == nil {
				all = append(all, sc)
			}
		}
	}
	all = append(all, kv.Suite.Scenarios...)
	for seed := range uint64(8 * flag.Lookup("raft.seeds").Value.(flag.Getter).Get().(int)) {
		random := rand.New(rand.NewPCG(seed, 0))
		sc := all[random.IntN(len(all))]
		if sc.Vary != nil {
			sc = sc.Vary(seed, impl)
		}
		t.Run(fmt.Sprint(sc.Name, seed), func(t *testing.T) {
			run := func(text string) *record.Result {
				changes, err := sim.ParseChanges(text)
				require.NoError(t, err)
				subject, limits := scenario.Raft(impl), bubble.Limits{Timeout: time.Minute, Memory: 2048}
				if sc.ForRaft() == nil {
					subject = scenario.Service(example.Service())
				}
				return subject.Play(t, sc, sim.Config{Seed: seed, Changes: changes, Limits: limits})
			}
			before := run("")
			text := ""
			latest := time.Duration(0)
			for range 3 {
				events := slices.DeleteFunc(before.Trace.Events(), func(e trace.Event) bool {
					return e.At < latest+time.Millisecond || e.At > before.Virtual-time.Millisecond
				})
				at, change := randomChange(random, events, sc.ForRaft() == nil)
				if change == "" || before.Failure != nil || before.Trace.Len() > len(before.Trace.Events()) {
					return
				}
				text, latest = text+fmt.Sprintf("%.6fs: %s;", at.Seconds(), change), at
				after := run(text)
				if f := after.Failure; f != nil && f.Property == outcome.UnmatchedChange {
					require.Regexp(t, "save| and ", change, "only a later save or copy may never come: %v", f)
					return
				} else if f != nil {
					require.Equal(t, outcome.Expectation, f.Property, "%s\n%v", text, f)
				}
				require.NotEqual(t, before.Trace.Hash(), after.Trace.Hash(), text)
				if after.Trace.Len() == len(after.Trace.Events()) {
					until := at - time.Microsecond
					require.Equal(t, linesBefore(before, until), linesBefore(after, until), text)
				}
				before = after
			}
		})
	}
}

// randomChange returns a change at one of the events, or "".
func randomChange(random *rand.Rand, events []trace.Event, isService bool) (at time.Duration, change string) {
	kind := random.IntN(11)
	if kind == 2 && isService { // the network does not duplicate its calls
		kind = 1
	}
	events = slices.DeleteFunc(events, func(e trace.Event) bool {
		return kind < 8 && e.Kind != trace.Sent || kind >= 8 && e.Skip == ""
	})
	if len(events) == 0 {
		return 0, ""
	}
	e := events[random.IntN(len(events))]
	if kind >= 8 {
		return e.At, "skip " + e.Skip
	}
	link, replica := fmt.Sprint(e.From, "->", e.To), fmt.Sprint(e.From)
	return e.At, []string{
		"lose " + link, "deliver " + link + " after 700ms", "deliver " + link + " after 1ms and 2s", "cut " + link,
		"crash " + replica, "crash " + replica + " before its next save", "crash " + replica + " after its next save",
		"restart " + replica,
	}[kind]
}

func linesBefore(r *record.Result, at time.Duration) (lines []string) {
	for _, e := range r.Trace.Events() {
		if e.At < at && e.Kind != trace.Printed {
			lines = append(lines, e.String())
		}
	}
	return lines
}
