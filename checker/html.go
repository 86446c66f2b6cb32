package checker

import (
	"cmp"
	"errors"
	"fmt"
	"html"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// maxDrawn is how many operations the visualization shows. The file size is quadratic in that number.
const maxDrawn = 250

// WriteHTML writes the verdict and Porcupine's visualization of the history as one HTML file, which opens at the
// operations that contradict each other. If the history is illegal or undecided, the visualization shows only the key
// in question, up to the contradiction. For a long history, it shows only the last operations.
func (r Result) WriteHTML(w io.Writer) error {
	if r.Verdict == Malformed || r.Verdict == "" {
		return errors.New("checker: cannot draw the history: " + cmp.Or(r.reason, "it was not checked"))
	}
	h := r.history
	var notes []porcupine.Annotation
	note := func(at time.Duration, text, details string) {
		notes = append(notes, porcupine.Annotation{
			Tag: "checker", Start: int64(at), End: int64(at), Description: text, Details: details,
		})
	}
	if r.Contradiction != nil {
		h = h.until(r.Contradiction.At)
		note(r.Contradiction.At, "contradiction", r.Explain())
	}
	h = slices.SortedStableFunc(slices.Values(h), func(a, b Operation) int { return cmp.Compare(a.Call, b.Call) })
	m := model()
	if omitted := len(h) - maxDrawn; omitted > 0 {
		h = h[omitted:]
		note(h[0].Call, fmt.Sprintf("%d earlier operations are not shown", omitted), "")
		allowUnknownState(&m)
	}
	var end time.Duration
	var clients []int
	for _, op := range h {
		end, clients = max(end, op.Call, op.Return), append(clients, op.Client)
	}
	slices.Sort(clients)
	clients = slices.Compact(clients)
	parts := h.byKey()
	m.Partition = func([]porcupine.Operation) (all [][]porcupine.Operation) {
		for _, part := range parts {
			ops := operations(part)
			for i, op := range part {
				ops[i].Input = numbered{Input: op.Input, id: op.ID}
				ops[i].Return = min(ops[i].Return, int64(end+time.Millisecond))
				if clients[len(clients)-1] > maxDrawn { // Porcupine draws a row for every ID up to the highest.
					ops[i].ClientId = slices.Index(clients, op.Client)
				}
				ops[i].Metadata = html.EscapeString(fmt.Sprintf("#%d %s", op.ID, op))
			}
			all = append(all, ops)
		}
		return all
	}
	step := m.Step
	m.Step = func(state, in, out any) (bool, any) { return step(state, in.(numbered).Input, out) }
	m.DescribeOperation = func(in, out any) string {
		op := in.(numbered)
		if out == nil {
			return fmt.Sprintf("#%d %s, outcome unknown", op.id, op.Input)
		}
		return fmt.Sprintf("#%d %s %s", op.id, op.Input, out.(Output).describe(op.Input))
	}
	// Porcupine inserts states and metadata as raw HTML, and the history may be untrusted, so they are escaped.
	m.DescribeState = func(state any) string {
		if state == nil {
			return "not known"
		}
		return html.EscapeString(state.(State).String())
	}
	limited, _ := budget{steps: math.MaxInt, memory: 64 << 20}.limit(m, len(h))
	_, info := porcupine.CheckOperationsVerbose(limited, nil, 2*time.Second)
	info.AddAnnotations(notes)
	var page strings.Builder
	if err := porcupine.Visualize(m, info, &page); err != nil {
		return fmt.Errorf("checker: draw the history: %w", err)
	}
	if _, err := io.WriteString(w, r.addVerdict(page.String())); err != nil {
		return fmt.Errorf("checker: draw the history: %w", err)
	}
	return nil
}

// A numbered input lets the visualization label an operation with the ID that the verdict names.
type numbered struct {
	Input
	id int
}
