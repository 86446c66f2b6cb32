package paths

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/checker"
)

// A Step is something that happened to an operation at a replica, or a fault. Replica may be -1 for a fault.
type Step struct {
	At      time.Duration `json:"at"`
	Replica int           `json:"replica"`
	Text    string        `json:"text"`
}

// A Path has the steps of the operations that contradict each other, in order of time.
type Path []Step

// Lines returns a heading and a line for each step, or nothing if there are no steps.
func (p Path) Lines() []string {
	if len(p) == 0 {
		return nil
	}
	lines := []string{"what happened to these operations:"}
	for _, step := range p {
		lines = append(lines, fmt.Sprintf("  %.6fs  %s", step.At.Seconds(), step.Text))
	}
	return lines
}

func (p *Path) add(at time.Duration, replica int, format string, args ...any) {
	*p = append(*p, Step{At: at, Replica: replica, Text: fmt.Sprintf(format, args...)})
}

func (p Path) sorted() Path {
	slices.SortStableFunc(p, func(a, b Step) int { return cmp.Compare(a.At, b.At) })
	return slices.Compact(p)
}

// A conflict is the core of a contradiction: a wrong result, and the write that it misses or shows twice.
type conflict struct {
	read  checker.Operation
	write checker.Operation // its ID is 0 if no single write stands out
}

// conflictOf returns the core of a contradiction. ok is false if none of its operations has completed it.
func conflictOf(wrong *checker.Contradiction, history checker.History) (c conflict, ok bool) {
	i := slices.IndexFunc(wrong.Operations, func(op checker.Operation) bool {
		return op.Outcome == checker.Done && op.Return == wrong.At
	})
	if i < 0 {
		return c, false
	}
	c.read = wrong.Operations[i]
	if i := slices.IndexFunc(history, func(op checker.Operation) bool { return op.ID == wrong.Culprit }); i >= 0 {
		c.write = history[i]
	}
	if c.write.Input.Kind == checker.Get {
		c.write = lastWriteSeenBy(c.write, history)
	}
	return c, true
}

// lastWriteSeenBy returns the write with whose value the result of a read ends, or the zero operation.
func lastWriteSeenBy(read checker.Operation, history checker.History) (write checker.Operation) {
	for _, op := range history {
		isSeen := op.Input.Key == read.Input.Key && strings.HasSuffix(read.Output.Value, op.Input.Value)
		if isSeen && op.Call <= read.Return && len(op.Input.Value) > len(write.Input.Value) {
			write = op
		}
	}
	return write
}

// operations returns the write, if there is one, and the read.
func (c conflict) operations() []checker.Operation {
	if c.write.ID == 0 || c.write.ID == c.read.ID {
		return []checker.Operation{c.read}
	}
	return []checker.Operation{c.write, c.read}
}
