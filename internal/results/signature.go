package results

import (
	"fmt"
	"path"
	"regexp"
	"strings"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/rules"
)

// SignatureOf returns a text that is equal for failures that probably have the same cause: the
// likely cause, the place in which the implementation panicked or hung, or the property. Each
// scenario has its own requirements for Progress and Claim, so these also get its name.
func SignatureOf(f *rules.Failure, scenario string) string {
	if f == nil {
		return ""
	}
	if f.Cause != "" {
		return f.Cause
	}
	facts := strings.Join(f.Facts, "\n")
	if f.Property == rules.NoPanic {
		facts = bubble.Culprit(f.Detail)
	}
	places := placesIn(facts)
	_, printed, exits := strings.Cut(facts, AfterPrinting)
	switch {
	case exits:
		line, _, _ := strings.Cut(printed, "\n")
		return fmt.Sprintf("%s after %s", f.Property, numbers.ReplaceAllString(line, "…"))
	case len(places) > 0:
	case f.Property == rules.Progress || f.Property == rules.Claim:
		return fmt.Sprintf("%s in %s", f.Property, scenario)
	default:
		return string(f.Property)
	}
	property := f.Property
	if property.Class() == rules.Liveness {
		property = rules.ContractStuck // a deadlock can violate any liveness property
	}
	return fmt.Sprintf("%s in %s", property, strings.Join(places, ", called by "))
}

// numbers matches what differs in lines with the same meaning, such as times.
var numbers = regexp.MustCompile(`\d[\d:/.]*\d|\d`)

// place matches a function with a file and a line, as failures name them.
var place = regexp.MustCompile(`(called by )?(\S+) \(([^()\n]+\.go:\d+)\)`)

// placesIn returns the first place in a text, and its caller if the text names one. If a
// goroutine there waits for a mutex, the result is the place of the holder.
func placesIn(text string) (places []string) {
	if _, holder, found := strings.Cut(text, "the holder is probably"); found {
		text = holder
	}
	first := place.FindString(text)
	for _, mutex := range strings.Split(text, "a mutex is held since ")[1:] {
		if holder, waiters, _ := strings.Cut(mutex, "\n"); strings.Contains(waiters, first) {
			text = holder
			break
		}
	}
	for i, m := range place.FindAllStringSubmatch(text, 2) {
		file := path.Base(m[3])
		if i == 0 && (strings.Contains(text, "endless loop") || strings.Contains(text, "most of the time")) { // the line in the loop is a matter of chance
			file, _, _ = strings.Cut(file, ":")
		}
		if i == 0 || m[1] != "" {
			places = append(places, fmt.Sprintf("%s (%s)", path.Base(m[2]), file))
		}
	}
	return places
}

// AfterPrinting is before the last line of a process that ended itself.
const AfterPrinting = ", after it printed "
