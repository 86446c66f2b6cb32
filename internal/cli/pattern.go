package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/raftcheck/raftcheck/internal/results"
)

// A Pattern selects scenarios, as the value of -run does. It has the alternatives of a regular expression, each of
// which is matched against the name of a scenario with and without its suite. An alternative that is the full name of a
// scenario selects only that one.
type Pattern []alternative

type alternative struct {
	text   string
	regexp *regexp.Regexp
}

// withoutInnerAnchors removes the anchors that patterns for go test have beside a slash.
var withoutInnerAnchors = strings.NewReplacer("$/^", "/", "$/", "/", "/^", "/")

// ParsePattern parses the value of -run. The empty string selects all scenarios.
func ParsePattern(text string) (p Pattern, err error) {
	for _, part := range splitAlternatives(text) {
		re, err := regexp.Compile(withoutInnerAnchors.Replace(part))
		if err != nil {
			return nil, fmt.Errorf("-run %s: %w", part, err)
		}
		p = append(p, alternative{part, re})
	}
	return p, nil
}

// Select returns those of the full names, such as "election/ReElection", that the pattern selects.
func (p Pattern) Select(names []string) (selected []string) {
	for _, name := range names {
		if slices.ContainsFunc(p, func(a alternative) bool { return a.selects(name, names) }) {
			selected = append(selected, name)
		}
	}
	return selected
}

// Unmatched returns the alternatives that select none of the full names.
func (p Pattern) Unmatched(names []string) (unmatched []string) {
	for _, a := range p {
		if !slices.ContainsFunc(names, func(name string) bool { return a.selects(name, names) }) {
			unmatched = append(unmatched, a.text)
		}
	}
	return unmatched
}

// Unchecked returns a problem for each alternative of which no scenario was checked, because a pass needs evidence
// for everything that the user asked for.
func (p Pattern) Unchecked(r *results.Results) (lines []results.Line) {
	var checked []string
	for _, run := range r.Runs {
		if run.IsEvidence() || run.Failure != nil {
			checked = append(checked, run.Name())
		}
	}
	for _, text := range p.Unmatched(slices.Compact(checked)) {
		problem := &results.Problem{Where: "-run " + text, Text: "no scenario of these was checked"}
		lines = append(lines, results.Line{Problem: problem})
	}
	return lines
}

func (a alternative) selects(name string, all []string) bool {
	if slices.Contains(all, a.text) {
		return name == a.text
	}
	_, short, _ := strings.Cut(name, "/")
	return a.regexp.MatchString(name) || a.regexp.MatchString(short)
}

// splitAlternatives splits a regular expression at each | outside of brackets.
func splitAlternatives(pattern string) (all []string) {
	depth, start := 0, 0
	for i := 0; i < len(pattern); i++ {
		switch pattern[i] {
		case '\\':
			i++
		case '(', '[':
			depth++
		case ')', ']':
			depth--
		case '|':
			if depth == 0 {
				all = append(all, pattern[start:i])
				start = i + 1
			}
		}
	}
	return append(all, pattern[start:])
}
