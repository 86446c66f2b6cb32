package gotest

import (
	"fmt"
	"strings"

	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A run is the result of a run and, if it failed, its report. A child process writes it as a
// line of JSON.
type run struct {
	results.Run
	Text  string            `json:",omitempty"` // describes the failure
	Files map[string][]byte `json:",omitempty"` // artifacts by name
	// Smaller is a run of a smaller scenario that fails in the same way.
	Smaller *run `json:",omitempty"`
	// Repeatable says that the run ended by itself. So it can run again in little time.
	Repeatable bool `json:",omitempty"`
	// First is the first seed of the scenario that the process ran. Last says that the
	// process runs no further seeds.
	First uint64
	Last  bool `json:",omitempty"`
	// Event, without any other field, is an event of the present run.
	Event *trace.Event `json:",omitempty"`

	tests string // a pattern for the tests that this process ran; "" if a child ran the seed
}

// newResult returns the result of a run without its figures.
func (s *test) newResult(seed uint64, replicas int, f *rules.Failure) results.Run {
	return results.Run{
		Implementation: nameOf(s.impl), Test: testedPackage() + " " + s.Name(), Suite: s.suite, Scenario: s.scenario.Name, Seed: seed, Replicas: replicas,
		Failure: f, Signature: results.SignatureOf(f, s.scenario.Name), Replay: s.replayCommand(exactly(s.Name()), seed, 1),
	}
}

// A quota limits the number of full reports of a scenario, by the reason why a failure does
// not count.
type quota map[string]int

// maxReports is the number of full reports for failures that count. Of failures that do not
// count, only the first one for each reason has a full report.
const maxReports = 3

// take reports whether there is a full report for one more failure.
func (q quota) take(reason string) bool {
	q[reason]++
	return q[reason] == 1 || reason == "" && q[reason] <= maxReports
}

// reasonToSkip returns why the implementation cannot run the scenario, "" if it can. If it
// lacks features, these are also returned.
func (s *test) reasonToSkip() (reason string, lacking []string) {
	impl, sc := s.impl, s.scenario
	lacking = impl.Features.Lacking(sc.Needs)
	switch {
	case len(lacking) > 0:
		return fmt.Sprintf("%s needs the feature %s, which %s does not declare", s.fullName(), strings.Join(lacking, ", "), impl.Name), lacking
	case impl.ElectionsOnly && !sc.ElectionsOnly:
		return fmt.Sprintf("%s needs a log, but %s only elects leaders", s.fullName(), impl.Name), nil
	case sc.Vary == nil && !impl.Supports(sc.Replicas):
		return fmt.Sprintf("%s needs %d replicas, but %s supports only clusters of %v", s.fullName(), sc.Replicas, impl.Name, impl.Sizes),
			[]string{fmt.Sprint("clusters of ", sc.Replicas)}
	}
	return "", nil
}

// isKnown reports whether a failure is a known issue.
func (s *test) isKnown(k raftiface.KnownIssue, f *rules.Failure) bool {
	return f.IsKnown(k, s.fullName())
}

// reasonToIgnore returns why a failure does not count, "" if it does.
func (s *test) reasonToIgnore(f *rules.Failure) string {
	if f == nil {
		return ""
	}
	for _, k := range s.impl.Known {
		if s.isKnown(k, f) {
			return strings.TrimSpace("known issue: " + k.Reason + " " + k.Address)
		}
	}
	if !s.impl.Efficient && f.Property.Class() == rules.Cost {
		return "high costs fail only a Raft that sets Options.Efficient"
	}
	return ""
}
