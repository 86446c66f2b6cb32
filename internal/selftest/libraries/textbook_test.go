package libraries

import (
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/selftest/libraries/trials"
	"github.com/raftcheck/raftcheck/internal/selftest/testenv"
)

// A textbookBug breaks one of the rules on which the safety of Raft rests.
type textbookBug struct {
	name string
	// scenario is a regular expression for the scenarios that were written for this kind of bug, and must catch it.
	scenario string
	// These are the fields of an [edit].
	file, old, new string
}

// A bug must be caught by the default runs that start at firstSeeds, except for maxMisses of them.
var firstSeeds = []uint64{1, 1001, 2001, 3001, 4001}

const maxMisses = 1

func TestTextbookBugs(t *testing.T) {
	testenv.Long(t, "it builds both libraries, and runs each bug in each form")
	t.Run(etcd.adapter, func(t *testing.T) { testTextbookBugs(t, etcd, etcdTextbook) })
	t.Run(hashicorp.adapter, func(t *testing.T) { testTextbookBugs(t, hashicorp, hashicorpTextbook) })
}

// buildWith builds a library with bugs, whose IDs are their positions in the list.
func buildWith(t *testing.T, target target, bugs []textbookBug) *testbed {
	b := newTestbed(t, target)
	for id, bug := range bugs {
		b.apply(t, id, edit{bug.file, bug.old, bug.new})
	}
	b.build(t)
	return b
}

func testTextbookBugs(t *testing.T, target target, bugs []textbookBug) {
	b := buildWith(t, target, bugs)
	for id, bug := range bugs {
		for _, form := range b.forms {
			t.Run(bug.name+"/"+form, func(t *testing.T) {
				missed := filter(firstSeeds, func(first uint64) bool { return !b.catches(t, form, bug, id, first) })
				if len(missed) > maxMisses {
					t.Errorf("%s misses the bug in the default runs that start at the seeds %v", bug.scenario, missed)
				}
			})
		}
	}
}

// catches reports whether the scenario of a bug catches it with its default number of seeds.
func (b *testbed) catches(t *testing.T, form string, bug textbookBug, id int, first uint64) bool {
	job := trials.Job{Form: form, Trials: bug.trials(t, first)}
	for trial, outcome := range b.run(t, job, id) {
		run := outcome.Run
		if statusOf(run) == killed && b.isCausedBy(t, job, trial, id) {
			t.Log(describe(run))
			return true
		}
		t.Logf("%v; triggered: %t %s", run, slices.Contains(outcome.Triggered, id), run.Excuse)
	}
	return false
}

// trials returns the runs of the bug's scenarios in a default run that starts at a given seed.
func (bug textbookBug) trials(t *testing.T, first uint64) []trials.Trial {
	all, err := trials.Default(first)
	require.NoError(t, err)
	pattern := regexp.MustCompile("^" + bug.scenario + "$")
	selected := filter(all, func(trial trials.Trial) bool { return pattern.MatchString(trial.Name()) })
	require.NotEmpty(t, selected, "there is no scenario %s", bug.scenario)
	return selected
}
