package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/paths"
	"github.com/raftcheck/raftcheck/internal/check/record"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// A Situation has the crashes and the partitions that are in force at a moment.
type Situation struct {
	noun      string          // "replica" or "server"
	downSince []time.Duration // by node; 0 if it runs or has never started
	isUp      []bool          // by node
	links     [][]string      // by sender and receiver, a state such as [trace.LinkCut]
	// blockedSince has the time of the latest change to each link that is not open.
	blockedSince map[[2]int]time.Duration
	since        time.Duration // the latest change of any kind
}

// SituationAt returns the situation just before a time. It is nil if the run has no trace.
func SituationAt(r *record.Result, noun string, at time.Duration) *Situation {
	if r.Trace == nil {
		return nil
	}
	s := &Situation{noun: noun, downSince: make([]time.Duration, r.Replicas), isUp: make([]bool, r.Replicas)}
	s.blockedSince = map[[2]int]time.Duration{}
	for range r.Replicas {
		s.links = append(s.links, slices.Repeat([]string{trace.LinkOpen}, r.Replicas))
	}
	for _, e := range r.Trace.Outages() {
		if e.At >= at {
			break
		}
		if e.From >= 0 && max(e.From, e.To) < r.Replicas {
			s.add(e)
		}
	}
	return s
}

func (s *Situation) add(e trace.Event) {
	switch e.Kind {
	case trace.Booted:
		s.isUp[e.From] = true
		s.downSince[e.From] = 0
	case trace.Halted:
		s.isUp[e.From] = false
		s.downSince[e.From] = e.At
	case trace.LinkChanged:
		s.links[e.From][e.To] = e.Text
		s.blockedSince[[2]int{e.From, e.To}] = e.At
		if e.Text == trace.LinkOpen {
			delete(s.blockedSince, [2]int{e.From, e.To})
		}
	}
	s.since = e.At
}

// areConnected reports whether two different nodes run, and reach each other.
func (s *Situation) areConnected(a, b int) bool {
	return a != b && s.isUp[a] && s.isUp[b] && s.links[a][b] == trace.LinkOpen && s.links[b][a] == trace.LinkOpen
}

// LargestGroup returns many running nodes that all reach each other, in order.
func (s *Situation) LargestGroup() (largest []int) {
	for first, isUp := range s.isUp {
		group := []int{first}
		for node := range s.isUp {
			if !slices.ContainsFunc(group, func(member int) bool { return !s.areConnected(member, node) }) {
				group = append(group, node)
			}
		}
		if isUp && len(group) > len(largest) {
			largest = group
		}
	}
	slices.Sort(largest)
	return largest
}

// faults returns a step for each fault, at the time since which it is in force.
func (s *Situation) faults() (steps paths.Path) {
	if text, node := s.describeLinks(); text != "" {
		since := slices.Max(slices.Collect(maps.Values(s.blockedSince)))
		steps = append(steps, paths.Step{At: since, Replica: node, Text: text})
	}
	for node, since := range s.downSince {
		if since > 0 {
			text := fmt.Sprintf("%s %d is down", s.noun, node)
			steps = append(steps, paths.Step{At: since, Replica: node, Text: text})
		}
	}
	return steps
}

// describeLinks describes the blocked links, and returns a node on one of them. text is "" if all are open.
func (s *Situation) describeLinks() (text string, node int) {
	var twoWay, oneWay, held []string
	for from, row := range s.links {
		for to, state := range row {
			switch {
			case state == trace.LinkOpen:
				continue
			case state == trace.LinkHeld:
				held = append(held, fmt.Sprintf("%d→%d", from, to))
			case s.links[to][from] != trace.LinkCut:
				oneWay = append(oneWay, fmt.Sprintf("%d→%d", from, to))
			case from < to:
				twoWay = append(twoWay, fmt.Sprintf("%d↔%d", from, to))
			}
			node = from
		}
	}

	var parts []string
	if sides := s.sides(); len(sides) > 1 {
		slices.SortStableFunc(sides, func(a, b []int) int { return cmp.Compare(len(a), len(b)) })
		if len(sides) == 2 {
			parts = append(parts, fmt.Sprintf("a partition separates %v from %v", sides[0], sides[1]))
		} else {
			parts = append(parts, fmt.Sprint("a partition has the sides ", sides))
		}
		node = sides[0][0]
	} else if twoWay != nil {
		parts = append(parts, "a partial partition cuts "+strings.Join(twoWay, ", "))
	}
	if oneWay != nil {
		parts = append(parts, "a one-way partition cuts "+strings.Join(oneWay, ", "))
	}
	if held != nil {
		parts = append(parts, "messages are delayed on "+strings.Join(held, ", "))
	}
	return strings.Join(parts, ", and "), node
}

// sides returns the groups between which all links are cut both ways, if no other link is. Otherwise it returns nil.
func (s *Situation) sides() (sides [][]int) {
	isCut := func(a, b int) bool { return s.links[a][b] == trace.LinkCut && s.links[b][a] == trace.LinkCut }
	sideOf := make([]int, len(s.links))
	for node := range s.links {
		sideOf[node] = slices.IndexFunc(sides, func(side []int) bool { return !isCut(node, side[0]) })
		if sideOf[node] < 0 {
			sideOf[node] = len(sides)
			sides = append(sides, nil)
		}
		sides[sideOf[node]] = append(sides[sideOf[node]], node)
		for earlier := range node {
			if isCut(node, earlier) != (sideOf[node] != sideOf[earlier]) {
				return nil
			}
		}
	}
	return sides
}

// AddSituation states the faults that were in force at a failure, and puts the faults at the time of a wrong answer's
// operations among their steps. noun is the word for a node.
func AddSituation(f *outcome.Failure, r *record.Result, noun string) {
	s := SituationAt(r, noun, r.FailureTime())
	if s == nil || f.InAudit || f.Property == outcome.ContractLeak {
		return
	}

	var texts []string
	for _, fault := range s.faults() {
		texts = append(texts, fmt.Sprintf("%s since %.6fs", fault.Text, fault.At.Seconds()))
	}
	f.Situation = strings.Join(texts, "; ")
	if texts == nil && f.Property.Class() == outcome.Liveness && r.FaultsInEffect > 0 {
		f.Situation = fmt.Sprintf("no %s has been down or cut off since %.6fs", noun, s.since.Seconds())
	}

	if len(f.Path) > 0 {
		f.Path = withFaults(f.Path, r, noun)
	}
}

// maxFaultSteps is how many faults a path lists after its first step, and also before its last one.
const maxFaultSteps = 4

// withFaults adds to a path the faults that were in force at its first step, and what the scenario did from then on.
func withFaults(path paths.Path, r *record.Result, noun string) paths.Path {
	first, last := path[0], path[len(path)-1]
	var during paths.Path
	for _, e := range r.Faults() {
		isStep := slices.ContainsFunc(path, func(step paths.Step) bool { return step.At == e.At }) // a restart
		if first.At <= e.At && e.At <= last.At && !isStep {
			during = append(during, paths.Step{At: e.At, Replica: e.From, Text: e.Text})
		}
	}
	if omitted := len(during) - 2*maxFaultSteps; omitted > 1 {
		gap := during[maxFaultSteps]
		gap.Text = fmt.Sprintf("the scenario takes %d more actions, which the trace lists", omitted)
		during = slices.Replace(during, maxFaultSteps, maxFaultSteps+omitted, gap)
	}

	steps := slices.Concat(SituationAt(r, noun, first.At).faults(), during, path)
	slices.SortStableFunc(steps, func(a, b paths.Step) int { return cmp.Compare(a.At, b.At) })
	return steps
}
