package checker

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Outcome is what a client knows about an operation.
type Outcome string

const (
	// Done means that the client received the result.
	Done Outcome = "done"
	// NeverHappened means that the operation certainly has no effect, also not later. For example,
	// another command was committed at its index.
	NeverHappened Outcome = "never"
	// Unknown means that the client gave up. The operation may take effect at any later time, or
	// never.
	Unknown Outcome = "unknown"
)

// Operation is an operation of a client.
type Operation struct {
	ID      int // from 1, in the order of the calls
	Client  int
	Replica int // that received the request, or the one that answered, or -1
	Input   Input
	Output  Output // if Done
	// Call and Return are times since the start of the run. Return has no meaning if the outcome
	// is Unknown.
	Call, Return time.Duration
	Outcome      Outcome
	// Index is the log index at which the operation took effect, or 0. It is shown to people and
	// not checked.
	Index int
}

// String describes the operation in one line.
func (op Operation) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s by client %d", op.Input, op.Client)
	if op.Replica >= 0 {
		fmt.Fprintf(&b, " on replica %d", op.Replica)
	}
	switch op.Outcome {
	case Done:
		fmt.Fprintf(&b, ", [%s, %s], %s", seconds(op.Call), seconds(op.Return), op.Answer())
	case NeverHappened:
		fmt.Fprintf(&b, ", called at %s, never took effect", seconds(op.Call))
	default:
		fmt.Fprintf(&b, ", called at %s, outcome unknown", seconds(op.Call))
	}
	if op.Index > 0 {
		fmt.Fprintf(&b, " (log index %d)", op.Index)
	}
	return b.String()
}

// Answer returns the result as a predicate, such as: returned "a". It is empty if the client
// received none.
func (op Operation) Answer() string {
	if op.Outcome != Done {
		return ""
	}
	return op.Output.describe(op.Input)
}

// showsValue reports whether the operation returned the state of its key.
func (op Operation) showsValue() bool {
	return op.Outcome == Done && op.Input.Kind != Put && !op.Output.Hidden
}

// Validate returns an error if the operation cannot have happened as recorded.
func (op Operation) Validate() error {
	switch in := op.Input; {
	case op.ID < 1:
		return fmt.Errorf("id is %d, want 1 or more", op.ID)
	case op.Client < 0:
		return fmt.Errorf("client is %d, want 0 or more", op.Client)
	case op.Replica < -1:
		return fmt.Errorf("replica is %d, want 0 or more, or -1 for none", op.Replica)
	case op.Index < 0:
		return fmt.Errorf("index is %d, want 1 or more, or 0 for not known", op.Index)
	case !slices.Contains([]Kind{Get, Put, Append, CompareAndSet}, in.Kind):
		return fmt.Errorf("kind is %q, want get, put, append or cas", string(in.Kind))
	case in.Kind == Get && in.Value != "":
		return fmt.Errorf("a get has the value %s, want none", quote(in.Value))
	case in.Kind != CompareAndSet && in.Expect != "":
		return fmt.Errorf("a %s expects %s; only a cas expects a value", in.Kind, quote(in.Expect))
	case !slices.Contains([]Outcome{Done, NeverHappened, Unknown}, op.Outcome):
		return fmt.Errorf("outcome is %q, want done, never or unknown", string(op.Outcome))
	case op.Output.Hidden && (in.Kind != Append || op.Output != Output{Hidden: true}):
		return fmt.Errorf("the output of a %s is hidden; only an append without any other output can hide it", in.Kind)
	case op.Call < 0:
		return fmt.Errorf("called at %v, before the run", op.Call)
	case op.Outcome == Done && op.Return < op.Call:
		return fmt.Errorf("returned at %v, before its call at %v", op.Return, op.Call)
	}
	return nil
}

// seconds formats a time in seconds with three to six decimals.
func seconds(d time.Duration) string {
	s := strconv.FormatFloat(d.Seconds(), 'f', 6, 64)
	for range 3 {
		s = strings.TrimSuffix(s, "0")
	}
	return s + "s"
}

// History has the operations of all clients of a run, in any order.
type History []Operation

// validate returns an error if an operation is invalid or two have the same ID.
func (h History) validate() error {
	seen := make(map[int]bool, len(h))
	for i, op := range h {
		if err := op.Validate(); err != nil {
			return fmt.Errorf("operation %d of %d: %w", i+1, len(h), err)
		}
		if seen[op.ID] {
			return fmt.Errorf("operation %d of %d: id %d was used before", i+1, len(h), op.ID)
		}
		seen[op.ID] = true
	}
	return nil
}

// Recorder records a history while clients run. It is safe for concurrent use. Return, NeverHappened
// and Unknown panic if the operation has a result already.
type Recorder struct {
	now func() time.Duration

	mu  sync.Mutex
	ops History // ops[i] has ID i+1; the outcome is empty until the operation ends
}

// NewRecorder returns an empty recorder. now returns the time since the start of the run. It is
// called while the recorder is locked.
func NewRecorder(now func() time.Duration) *Recorder {
	return &Recorder{now: now}
}

// Call records that a client begins an operation, and returns its ID. replica is -1 if the client
// may ask any. Record the call before the client sends anything.
func (r *Recorder) Call(client, replica int, in Input) (id int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	op := Operation{ID: len(r.ops) + 1, Client: client, Replica: replica, Input: in, Call: r.now()}
	r.ops = append(r.ops, op)
	return op.ID
}

// AnsweredBy records which replica will answer an operation that could ask any. Call it before Return.
func (r *Recorder) AnsweredBy(id, replica int) {
	defer r.mu.Unlock()
	r.lock(id).Replica = replica
}

// Return records the result of an operation, and the log index at which it took effect, or 0.
func (r *Recorder) Return(id int, out Output, index int) {
	defer r.mu.Unlock()
	op := r.lock(id)
	op.Outcome, op.Output, op.Return, op.Index = Done, out, r.now(), index
}

// NeverHappened records that the operation certainly has no effect, also not later. It may follow
// Unknown.
func (r *Recorder) NeverHappened(id int) {
	defer r.mu.Unlock()
	op := r.lock(id)
	op.Outcome, op.Return = NeverHappened, r.now()
}

// Unknown records that the client gave up. The operation may take effect at any later time, or
// never. Unknown does nothing after NeverHappened.
func (r *Recorder) Unknown(id int) {
	defer r.mu.Unlock()
	if op := r.lock(id); op.Outcome == "" {
		op.Outcome = Unknown
	}
}

// TookEffect records the log index of an operation whose client gave up. The outcome stays Unknown,
// because no client knows when the operation took effect.
func (r *Recorder) TookEffect(id, index int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ops[id-1].Index = index
}

// lock locks the recorder and returns an operation without a result.
func (r *Recorder) lock(id int) *Operation {
	r.mu.Lock()
	if id < 1 || id > len(r.ops) {
		panic(fmt.Sprintf("checker: no operation has ID %d; Call has returned 1 to %d", id, len(r.ops)))
	}
	op := &r.ops[id-1]
	if op.Outcome == Done {
		panic(fmt.Sprintf("checker: operation %d has a result already: %v", id, *op))
	}
	return op
}

// History returns a copy of the history. The outcome of running operations is Unknown.
func (r *Recorder) History() History {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := slices.Clone(r.ops)
	for i := range h {
		if h[i].Outcome == "" {
			h[i].Outcome = Unknown
		}
	}
	return h
}

// A line is an operation in a file of JSON lines.
type line struct {
	ID      int      `json:"id"`
	Client  int      `json:"client"`
	Replica int      `json:"replica"`
	Call    duration `json:"call"`
	Return  duration `json:"return,omitzero"`
	Input   Input    `json:"input"`
	Outcome Outcome  `json:"outcome"`
	Output  Output   `json:"output,omitzero"`
	Index   int      `json:"index,omitempty"`
}

// A duration is written as in Go, such as "1.2s".
type duration time.Duration

func (d duration) MarshalText() ([]byte, error) { return []byte(time.Duration(d).String()), nil }

func (d *duration) UnmarshalText(text []byte) error {
	parsed, err := time.ParseDuration(string(text))
	*d = duration(parsed)
	return err
}

// Write writes the history as JSON lines, for [ReadHistory].
func (h History) Write(w io.Writer) error {
	buf := bufio.NewWriter(w)
	enc := json.NewEncoder(buf)
	enc.SetEscapeHTML(false)
	for _, op := range h {
		l := line{op.ID, op.Client, op.Replica, duration(op.Call), duration(op.Return), op.Input, op.Outcome, op.Output, op.Index}
		if err := enc.Encode(l); err != nil {
			return fmt.Errorf("checker: write operation %d: %w", op.ID, err)
		}
	}
	return buf.Flush()
}

// maxLine is the length of the longest line that ReadHistory reads.
const maxLine = 16 << 20

// ReadHistory reads a history that [History.Write] wrote. It ignores empty lines, and lines that
// begin with #.
func ReadHistory(r io.Reader) (History, error) {
	scan := bufio.NewScanner(r)
	scan.Buffer(nil, maxLine)
	var h History
	n := 0
	for scan.Scan() {
		n++
		text := bytes.TrimSpace(scan.Bytes())
		if len(text) == 0 || text[0] == '#' {
			continue
		}
		op, err := parseLine(text)
		if err != nil {
			return nil, fmt.Errorf("checker: history line %d: %w", n, err)
		}
		h = append(h, op)
	}
	if err := scan.Err(); err != nil {
		return nil, fmt.Errorf("checker: history line %d: %w", n+1, err)
	}
	return h, h.validate()
}

func parseLine(text []byte) (Operation, error) {
	l := line{Client: -1, Replica: -2, Call: -1} // a missing field stays invalid
	dec := json.NewDecoder(bytes.NewReader(text))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&l); err != nil {
		return Operation{}, fmt.Errorf("want one operation as a JSON object: %w", err)
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return Operation{}, fmt.Errorf("want one operation, found more after it: %s", quote(string(text[dec.InputOffset():])))
	}
	op := Operation{l.ID, l.Client, l.Replica, l.Input, l.Output, time.Duration(l.Call), time.Duration(l.Return), l.Outcome, l.Index}
	return op, op.Validate()
}
