package launch

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A wish is an alternative of the pattern of -run, with the full names of the scenarios that it matches. A pass needs
// evidence for each wish.
type wish struct {
	pattern   string
	scenarios []string
}

// wishes returns the alternatives of a pattern. Each is for the name of a scenario, with or without its suite. The full
// name of a scenario matches only that scenario. It is an error if an alternative matches none of the full names.
func wishes(pattern string, names []string) (all []wish, err error) {
	for _, alternative := range alternatives(pattern) {
		// Patterns for go test may have ^ and $ beside the slash.
		re, err := regexp.Compile(strings.NewReplacer("$/^", "/", "$/", "/", "/^", "/").Replace(alternative))
		if err != nil {
			return nil, fmt.Errorf("-run %s: %w", alternative, err)
		}
		w := wish{alternative, []string{alternative}}
		if !slices.Contains(names, alternative) {
			w.scenarios = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
				_, short, _ := strings.Cut(name, "/")
				return !re.MatchString(name) && !re.MatchString(short)
			})
		}
		if len(w.scenarios) == 0 {
			return nil, fmt.Errorf("-run %s matches no scenario; docs/scenarios.md lists them", alternative)
		}
		all = append(all, w)
	}
	return all, nil
}

// alternatives splits a regular expression at each | outside of brackets.
func alternatives(pattern string) (all []string) {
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
				all, start = append(all, pattern[start:i]), i+1
			}
		}
	}
	return append(all, pattern[start:])
}
