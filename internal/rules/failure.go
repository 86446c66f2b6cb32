package rules

import (
	"fmt"
	"strings"
	"time"
)

// Failure is why a run failed.
type Failure struct {
	// Property is what was violated.
	Property Property
	// At is the virtual time at which the failure was noticed, or 0 if it is unknown.
	At time.Duration
	// Cause names a bug that probably led to the failure, or is "". It is a message rule if a
	// message broke that rule before, and the run ignored it.
	Cause string `json:",omitempty"`
	// External means that the machine ended the run, for example for lack of memory. The implementation may be correct.
	External bool `json:",omitempty"`
	// Facts are the observations that contradict each other. Each has one line or a few.
	Facts []string
	// Detail is a long text: goroutines or a stack.
	Detail string `json:",omitempty"`
}

// String returns the failure as a few lines of text.
func (f Failure) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s", Headline(f.Property, f.At), f.Property.Claim())
	for _, fact := range f.Facts {
		fmt.Fprintf(&b, "\n    %s", strings.ReplaceAll(fact, "\n", "\n    "))
	}
	return b.String()
}

// Headline names a failure and its time, which is 0 if it is unknown: "One Vote
// violated at 1.500000s", "Panic".
func Headline(p Property, at time.Duration) string {
	s := string(p)
	if class := p.Class(); class != Contract && class != NoVerdict {
		s += " violated"
	}
	if at > 0 {
		s += fmt.Sprintf(" at %.6fs", at.Seconds())
	}
	return s
}
