package checker

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"time"
	"unicode/utf8"

	"github.com/raftcheck/raftcheck/internal/base/project"
)

// The limits of [ReadHistory] bound its memory and its stack.
const (
	maxFile  = 256 << 20 // bytes
	maxEvent = 16 << 20  // bytes of an event or an operation
	maxDepth = 100       // brackets around a value
)

// ReadHistory reads a history in one of two formats. An error names the line.
//
// The first format is that of [History.Write]. Empty lines and lines that begin with # are ignored. The line with the
// schema is optional, and the schema of a newer raftcheck is refused.
//
// The second is that of Jepsen, Maelstrom, Knossos and Porcupine's tests: maps in EDN or JSON, in the order of
// events, one after the other or in a vector, or the lines of Jepsen's history.txt.
//
//	{:process 0, :type :invoke, :f :cas, :value [1 2]}
//	{"process": 0, "type": "ok", "f": "cas", "value": [1, 2]}
//	0	:invoke	:read	nil
//
// Functions are :read, :write and :cas, or :get, :put and :append. Both sets also have :delete.
// A register may have a key, as :key or as the first part of a value ([key value], the form of
// jepsen.independent). Among completion types, :ok is [Done], :info is [Unknown], and :fail is [NeverHappened] unless
// its :error says that the key was missing or that the comparison failed. Only the events of the process :nemesis are
// skipped. Unless every event has a :time, in nanoseconds, explanations name lines. The history has the order of the
// lines, and only the certain answers. [Check] says [Ambiguous] if the times or a possible answer change the verdict.
func ReadHistory(r io.Reader) (History, error) {
	text, err := io.ReadAll(io.LimitReader(r, maxFile+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxFile {
		return nil, fmt.Errorf("the history is larger than %d MiB; split it by key", maxFile>>20)
	}
	text = bytes.TrimPrefix(text, []byte("\ufeff"))
	n := 0
	for line := range bytes.Lines(text) {
		n++
		if !utf8.Valid(line) { // A decoder would make equal values of different ones.
			return nil, fmt.Errorf("line %d: want UTF-8, got %s", n, quote(string(line)))
		}
	}
	switch {
	case isJSONLines(text):
		return readLines(text)
	case beginsAsJSON.Match(text):
		return readEvents(text, func() parser { return newJSONParser(text) })
	case beginsAsText(text):
		return readEvents(text, func() parser { return &textParser{text: text} })
	}
	return readEvents(text, func() parser { return newEDNParser(text, ednSpace) })
}

var (
	beginsAsJSON      = regexp.MustCompile(`^[\s\[]*\{\s*"`)
	beginsWithComment = regexp.MustCompile(`^\s*#(\s|$)`)
)

// isJSONLines reports whether a text begins like one of [History.Write], or with a comment that EDN does not allow.
func isJSONLines(text []byte) bool {
	for line := range bytes.Lines(text) {
		line = bytes.TrimSpace(line)
		if len(line) > 0 && line[0] != '#' {
			var first struct{ Process, Input, Schema json.RawMessage }
			if len(line) <= maxEvent && json.Unmarshal(line, &first) == nil {
				isOurs := first.Input != nil || first.Schema != nil || beginsWithComment.Match(text)
				return first.Process == nil && isOurs
			}
			break
		}
	}
	return beginsWithComment.Match(text)
}

// The schema names the format of [History.Write]. Its version changes if an earlier raftcheck would misread a file.
const schema project.Schema = "raftcheck/history/1"

// A fileHeader is the first line of a file.
type fileHeader struct {
	Schema project.Schema `json:"schema"`
}

// validate returns an error unless this raftcheck can read the file.
func (h fileHeader) validate() error { return h.Schema.Check(schema) }

// A line is an operation in a file of JSON lines.
type line struct {
	ID      int            `json:"id"`
	Client  int            `json:"client"`
	Replica int            `json:"replica"`
	Call    duration       `json:"call"`
	Return  duration       `json:"return,omitzero"`
	Input   Input          `json:"input"`
	Outcome Outcome        `json:"outcome"`
	Output  Output         `json:"output,omitzero"`
	Index   int            `json:"index,omitempty"`
	Changes []changeInLine `json:"changes,omitempty"`
	Version int            `json:"version,omitempty"`
}

// A changeInLine is a [Change] in a file.
type changeInLine struct {
	Position int64    `json:"position"`
	Key      string   `json:"key,omitempty"`
	Value    string   `json:"value,omitempty"`
	At       duration `json:"at"`
}

// A duration is written as in Go, such as "1.2s".
type duration time.Duration

func (d duration) MarshalText() ([]byte, error) { return []byte(time.Duration(d).String()), nil }

func (d *duration) UnmarshalText(text []byte) error {
	parsed, err := time.ParseDuration(string(text))
	if err != nil {
		return fmt.Errorf(`want a time such as "1.2s", got %s`, quote(string(text)))
	}
	*d = duration(parsed)
	return nil
}

// Write writes the history as JSON lines, for [ReadHistory].
func (h History) Write(w io.Writer) error {
	buf := bufio.NewWriter(w)
	enc := json.NewEncoder(buf)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(fileHeader{Schema: schema}); err != nil {
		return fmt.Errorf("checker: write the schema: %w", err)
	}
	for _, op := range h {
		l := line{
			op.ID, op.Client, op.Replica, duration(op.Call), duration(op.Return),
			op.Input, op.Outcome, op.Output, op.Index, nil, op.version,
		}
		for _, c := range op.Changes {
			l.Changes = append(l.Changes, changeInLine{c.Position, c.Key, c.Value, duration(c.At)})
		}
		if err := enc.Encode(l); err != nil {
			return fmt.Errorf("checker: write operation %d: %w", op.ID, err)
		}
	}
	return buf.Flush()
}

// readLines reads what [History.Write] wrote.
func readLines(text []byte) (h History, err error) {
	lines := map[int]int{} // by ID
	n := 0
	for line := range bytes.Lines(text) {
		n++
		line = bytes.TrimSpace(line)
		if len(line) == 0 || line[0] == '#' {
			continue
		}
		if len(h) == 0 {
			if header, isHeader := parseHeader(line); isHeader {
				if err := header.validate(); err != nil {
					return nil, fmt.Errorf("line %d: %w", n, err)
				}
				continue
			}
		}
		op, err := parseLine(line)
		if err == nil && lines[op.ID] > 0 {
			err = fmt.Errorf("id %d was used before, in line %d", op.ID, lines[op.ID])
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", n, err)
		}
		h, lines[op.ID] = append(h, op), n
	}
	return h, nil
}

// parseHeader reports whether a line names a schema, and is not also an operation.
func parseHeader(text []byte) (header fileHeader, isHeader bool) {
	var l struct {
		fileHeader
		Input json.RawMessage
	}
	err := json.Unmarshal(text, &l)
	return l.fileHeader, err == nil && l.Schema != "" && (l.Input == nil || l.Schema != schema)
}

func parseLine(text []byte) (Operation, error) {
	// Decode does not refuse a repeated field or half of a surrogate pair.
	p := jsonParser{&ednParser{text: text, space: jsonSpace}}
	if _, err := p.validValue(); err != nil {
		return Operation{}, fmt.Errorf("want one operation as a JSON object: %w", err)
	}
	if rest := text[p.position():]; len(rest) > 0 {
		return Operation{}, fmt.Errorf("want one operation, found more after it: %s", quote(string(rest)))
	}
	l := line{Client: -1, Replica: -2, Call: -1} // a missing field stays invalid
	dec := json.NewDecoder(bytes.NewReader(text))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&l); err != nil {
		return Operation{}, fmt.Errorf("want one operation as a JSON object: %.200s", err)
	}
	op := Operation{
		ID: l.ID, Client: l.Client, Replica: l.Replica, Input: l.Input, Output: l.Output,
		Call: time.Duration(l.Call), Return: time.Duration(l.Return), Outcome: l.Outcome, Index: l.Index,
		version: l.Version,
	}
	for _, c := range l.Changes {
		op.Changes = append(op.Changes, Change{c.Position, c.Key, c.Value, time.Duration(c.At)})
	}
	if err := op.Validate(); err != nil || op.Outcome == Done || op.Output == (Output{}) {
		return op, err
	}
	return op, errors.New("the operation has an output, so its outcome must be done")
}
