package results

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/raftcheck/raftcheck/internal/rules"
)

// A Group has failures that probably have the same cause.
type Group struct {
	// Signature is that of the first run.
	Signature string `json:"signature"`
	// Claim is what the runs violate. Facts are the main observations of the first run.
	Claim string   `json:"claim"`
	Facts []string `json:"facts"`
	// Runs has one run of each scenario. The first one is the easiest to understand.
	Runs []Run `json:"runs"`
	// Seeds has the failing seeds of each scenario.
	Seeds map[string][]uint64 `json:"seeds"`
	// Size, if not "", says that only clusters of one size have failed.
	Size string `json:"-"`
}

// Groups returns the failures that count, grouped by their likely cause. Rules that failed so often
// that they are now off come first. Causes come before likely consequences, and then groups with
// more scenarios come first.
func (r *Results) Groups() (all []Group) {
	ignored := map[rules.Property]int{} // runs by rule
	for _, run := range r.Runs {
		for _, rule := range run.Ignored {
			ignored[rule]++
		}
	}
	rule := func(g Group) int { return ignored[g.Runs[0].Failure.Property] }
	failed := slices.DeleteFunc(slices.Clone(r.Runs), func(run Run) bool { return !run.Failed() })
	slices.SortStableFunc(failed, func(a, b Run) int { // A run without a report has no timeline to look at.
		return cmp.Or(-cmp.Compare(min(1, len(a.Report)), min(1, len(b.Report))), CompareSimplicity(a, b))
	})
	causes := causesOf(failed)
	isCause := func(run Run) bool { return run.Failure.Line != "" || causes[run.Signature] == run.Signature }
	consequences := slices.DeleteFunc(slices.Clone(failed), isCause)
	failed = slices.DeleteFunc(failed, func(run Run) bool { return !isCause(run) })
	for _, run := range append(failed, consequences...) {
		i := slices.IndexFunc(all, func(g Group) bool { return causes[g.Signature] == causes[run.Signature] })
		if i < 0 {
			i, all = len(all), append(all, Group{Signature: run.Signature, Seeds: map[string][]uint64{}})
		}
		seeds := all[i].Seeds
		if seeds[run.Name()] == nil {
			all[i].Runs = append(all[i].Runs, run)
		}
		seeds[run.Name()] = append(seeds[run.Name()], run.Seed)
	}
	for i, g := range all {
		failure := g.Runs[0].Failure
		all[i].Claim = cmp.Or(rules.Property(failure.Bug).Claim(), failure.Property.Claim())
		facts := failure.Facts()
		for _, fact := range facts[:min(len(facts), 3)] {
			all[i].Facts = append(all[i].Facts, firstLines(fact, 6))
		}
		if all[i].Size = r.onlySize(g); all[i].Size != "" {
			all[i].Facts = append(all[i].Facts, all[i].Size)
		}
	}
	slices.SortStableFunc(all, func(a, b Group) int {
		return cmp.Or(-cmp.Compare(rule(a), rule(b)), cmp.Compare(a.Runs[0].consequence(), b.Runs[0].consequence()),
			-cmp.Compare(len(a.Runs), len(b.Runs)))
	})
	return all
}

// onlySize describes the size of the clusters that fail, if the scenarios of a group never pass with this size, and
// pass with others. Otherwise it returns "".
func (r *Results) onlySize(g Group) string {
	size, failed, passed := g.Runs[0].Replicas, 0, 0
	for _, run := range r.Runs {
		switch seeds := g.Seeds[run.Name()]; {
		case seeds == nil:
		case slices.Contains(seeds, run.Seed) && run.Failed():
			if failed++; run.Replicas != size {
				return ""
			}
		case run.Failure == nil:
			if passed++; run.Replicas == size {
				return ""
			}
		}
	}
	if min(failed, passed) < 3 { // fewer could be a coincidence
		return ""
	}
	return fmt.Sprintf("only clusters of size %d fail: %d runs failed, and %d runs of other sizes passed",
		size, failed, passed)
}

// causesOf returns a name for each signature, which is equal for signatures with the same likely cause. That is a
// [rules.Failure.Line], or else the first run with a [rules.Failure.Lead] decides. A failure without a line joins the
// first one of its property that has a line.
func causesOf(failed []Run) map[string]string {
	causes := map[string]string{}
	for _, run := range failed {
		if f := run.Failure; f.Line != "" {
			property, cause := cmp.Or(f.Bug, string(f.Property)), cmp.Or(f.Lead, f.Line)
			causes[run.Signature], causes[property] = cause, cmp.Or(causes[property], cause)
		}
	}
	for _, run := range failed {
		if len(run.Failure.Places) == 0 { // a line of code says more
			causes[run.Signature] = cmp.Or(causes[run.Signature], run.Failure.Lead)
		}
	}
	for _, run := range failed {
		causes[run.Signature] = cmp.Or(causes[run.Signature], run.Signature)
	}
	for _, run := range failed { // the cause may be a consequence itself
		causes[run.Signature] = cmp.Or(causes[causes[run.Signature]], causes[run.Signature])
	}
	// A leader that cannot reach one follower commits nothing when it needs that follower.
	commit, catchUp := string(rules.CommitLiveness), string(rules.CatchUpLiveness)
	switch {
	case causes[commit] == commit && causes[catchUp] != "":
		causes[commit] = causes[catchUp]
	case causes[catchUp] == catchUp && causes[commit] != "":
		causes[catchUp] = causes[commit]
	}
	return causes
}

// CompareSimplicity orders failed runs by how easy they are to understand. Those with a report and a cause come first,
// then those about which further runs have shown most, and then those in which less happens. A wrong answer without
// faults counts as explained: it shows that the restarts in other runs do not matter.
func CompareSimplicity(a, b Run) int {
	explained := func(r Run) int {
		if r.Failure.Property == rules.Linearizability && r.Faults == 0 {
			return 1
		}
		return min(1, len(r.Failure.Causes)+len(r.Failure.Needs.DescribeDelay()))
	}
	return cmp.Or(-cmp.Compare(min(1, len(a.Report)), min(1, len(b.Report))),
		-cmp.Compare(explained(a), explained(b)), cmp.Compare(a.doubt(), b.doubt()),
		cmp.Compare(a.complexity(), b.complexity()), cmp.Compare(a.Events, b.Events))
}

// doubt is higher if further runs have shown less about a failure. If one run of a group fails without delays, then a
// delay that another one needs is not the cause.
func (r Run) doubt() int {
	switch n := r.Failure.Needs; {
	case n == nil:
		return 3
	case n.Prompt:
		return 0
	case n.Delay != nil:
		return 1
	}
	return 2
}

// complexity is higher if more happens in a run. It is the highest for runs without a trace, which ended their
// process.
func (r Run) complexity() int {
	if r.Events == 0 {
		return math.MaxInt
	}
	return r.Faults + r.Replicas
}

// consequence returns 1 for a failure that is often the consequence of another one. For example,
// a Raft that has panicked makes no progress.
func (r Run) consequence() int {
	switch r.Failure.Property.Class() {
	case rules.Safety, rules.Contract:
		if r.Failure.Property != rules.ContractLeak {
			return 0
		}
	}
	return 1
}

func firstLines(text string, n int) string {
	lines := strings.Split(text, "\n")
	if len(lines) > n {
		lines = append(lines[:n], "…")
	}
	return strings.Join(lines, "\n")
}

func names(runs []Run) string {
	var all []string
	for _, run := range runs {
		all = append(all, run.Name())
	}
	return some(all)
}

// some lists the first names, and counts the others.
func some(names []string) string {
	const most = 5
	text := strings.Join(names[:min(len(names), most)], ", ")
	if more := len(names) - most; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// count returns a number with its noun, such as "1 run" or "2 runs".
func count(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}
