package checker

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
)

// ReadEDN reads a history as Jepsen, Knossos and Porcupine's tests write it: maps in EDN or JSON, in
// the order of events, one after the other or in a vector.
//
//	{:process 0, :type :invoke, :f :cas, :value [1 2]}
//	{"process": 0, "type": "ok", "f": "cas", "value": [1, 2]}
//
// Functions are :read, :write and :cas, or :get, :put and :append. A register may have a key, as :key
// or as the first part of a value ([key value], the form of jepsen.independent). A :get that returns ""
// has found no key. Of the types of a completion, :ok is [Done], :fail is [NeverHappened] and :info is
// [Unknown]. Processes without a number, such as :nemesis, are skipped. An event without a :time, in
// nanoseconds, has the number of its line as seconds.
func ReadEDN(r io.Reader) (History, error) {
	text, err := io.ReadAll(r)
	if err != nil {
		return nil, err
	}
	p := &ednParser{text: text}
	events := eventReader{pending: map[int]int{}}
	line, counted := 1, 0 // the line of the last event, and its position
	for {
		value, err := p.next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", p.line(p.at), err)
		}
		all, isList := value.([]any)
		if !isList {
			all = []any{value}
		}
		for _, value := range all {
			event, isMap := value.(ednMap)
			if !isMap {
				return nil, fmt.Errorf("line %d: want an event such as {:process 0, :type :invoke, :f :read, :value nil}, got %q", p.line(p.at), fmt.Sprint(value))
			}
			line, counted = line+bytes.Count(text[counted:event.at], []byte("\n")), event.at
			if err := events.add(event, line); err != nil {
				return nil, fmt.Errorf("line %d: %w", line, err)
			}
		}
	}
	if len(events.history) == 0 {
		return nil, errors.New("the history has no operations")
	}
	return events.history, nil
}

// An eventReader makes operations of events.
type eventReader struct {
	history History
	pending map[int]int // by process, the place of its operation that has not returned
	last    time.Duration
}

func (r *eventReader) add(e ednMap, line int) error {
	process, isNumber := e.fields[":process"].(int)
	if !isNumber {
		if e.fields[":process"] == nil {
			return fmt.Errorf("the event %v has no :process", e)
		}
		return nil // :nemesis
	}
	at := time.Duration(line) * time.Second
	if ns, recorded := e.fields[":time"].(int); recorded {
		at = time.Duration(ns)
	}
	at = max(at, r.last+1) // the order of events counts
	r.last = at
	key, value := e.register()
	place, isPending := r.pending[process]
	kind := e.word(":type")
	if kind == "invoke" {
		if isPending {
			return fmt.Errorf("process %d invokes an operation before its last one has returned", process)
		}
		in, err := e.input(key, value)
		r.pending[process] = len(r.history)
		r.history = append(r.history, Operation{ID: len(r.history) + 1, Client: process, Replica: -1, Input: in, Call: at, Outcome: Unknown})
		return err
	}
	if !isPending {
		return fmt.Errorf("process %d has an event of type %v, but has not invoked an operation", process, e.fields[":type"])
	}
	delete(r.pending, process)
	op := &r.history[place]
	if f := e.fields[":f"]; functions[e.word(":f")] != op.Input.Kind {
		return fmt.Errorf("process %d invoked a %s, but the event has the :f %v", process, op.Input.Kind, f)
	}
	switch kind {
	case "ok":
		op.Outcome, op.Return = Done, at
		switch {
		case op.Input.Kind == CompareAndSet:
			op.Output = Output{Value: op.Input.Expect, Found: true, Swapped: true}
		case op.Input.Kind == Append:
			op.Output = Output{Hidden: true}
		case op.Input.Kind == Get && value != nil && !(value == "" && e.word(":f") == "get"):
			op.Output = Output{Value: fmt.Sprint(value), Found: true}
		}
	case "fail":
		op.Outcome, op.Return = NeverHappened, at
	case "info":
	default:
		return fmt.Errorf("want the :type :invoke, :ok, :fail or :info, got %v", e.fields[":type"])
	}
	return nil
}

// functions are the operations by their :f.
var functions = map[string]Kind{"read": Get, "write": Put, "cas": CompareAndSet, "get": Get, "put": Put, "append": Append}

// word returns a field whose value is a keyword, without its colon, or a string, as in JSON.
func (e ednMap) word(field string) string {
	return strings.TrimPrefix(fmt.Sprint(e.fields[field]), ":")
}

// register returns the key and the value of an event. A register without a key gets one.
func (e ednMap) register() (key string, value any) {
	value = e.fields[":value"]
	if key, hasKey := e.fields[":key"]; hasKey {
		return fmt.Sprint(key), value
	}
	if pair, _ := value.([]any); len(pair) == 2 {
		if _, isCAS := pair[1].([]any); isCAS || e.word(":f") != "cas" {
			return fmt.Sprint(pair[0]), pair[1]
		}
	}
	return "register", value
}

// input returns the input of an operation that a process invokes.
func (e ednMap) input(key string, value any) (in Input, err error) {
	in = Input{Kind: functions[e.word(":f")], Key: key}
	pair, _ := value.([]any)
	switch {
	case in.Kind == "":
		err = fmt.Errorf("want read, write, cas, get, put or append in the field f, got %v", e.fields[":f"])
	case (in.Kind == Put || in.Kind == Append) && value == nil:
		err = fmt.Errorf("want the value of a %v, got nil", e.fields[":f"])
	case in.Kind == Put || in.Kind == Append:
		in.Value = fmt.Sprint(value)
	case in.Kind == CompareAndSet && (len(pair) != 2 || pair[0] == nil || pair[1] == nil):
		err = fmt.Errorf("want the :value of a :cas as [old new], got %v", value)
	case in.Kind == CompareAndSet:
		in.Expect, in.Value = fmt.Sprint(pair[0]), fmt.Sprint(pair[1])
	}
	return in, err
}

// An ednMap is a map whose keys are written as in the file.
type ednMap struct {
	at     int // where it begins
	fields map[string]any
}

// String returns the fields of an event, for errors.
func (e ednMap) String() string {
	return fmt.Sprintf("{:process %v, :type %v, :f %v, :value %v}", e.fields[":process"], e.fields[":type"], e.fields[":f"], e.fields[":value"])
}

type keyword string // with its colon

// An ednParser reads the part of EDN that histories use. Lists, vectors and sets are []any, whole
// numbers int, other numbers and symbols string, and tags are skipped.
type ednParser struct {
	text []byte
	at   int
}

// line returns the number of the line at a position.
func (p *ednParser) line(at int) int { return 1 + bytes.Count(p.text[:at], []byte("\n")) }

// A closing is the error for a bracket that ends a list. Within the list it is expected.
type closing byte

func (c closing) Error() string { return fmt.Sprintf("unexpected %q", rune(c)) }

const (
	space      = " \t\r\n\f,"
	delimiters = space + `;"[](){}`
)

// next returns the next value, or io.EOF.
func (p *ednParser) next() (any, error) {
	for p.at < len(p.text) && (strings.IndexByte(space, p.text[p.at]) >= 0 || p.text[p.at] == ';') {
		if p.text[p.at] == ';' {
			p.at += len(p.until("\n"))
		} else {
			p.at++
		}
	}
	if p.at == len(p.text) {
		return nil, io.EOF
	}
	begin := p.at
	p.at++
	switch c := p.text[begin]; c {
	case '[':
		return p.list(']')
	case '(':
		return p.list(')')
	case '{':
		values, err := p.list('}')
		if err == nil && len(values)%2 != 0 {
			err = errors.New("a map has a key without a value")
		}
		if err != nil {
			return nil, err
		}
		m := ednMap{begin, map[string]any{}}
		for i := 0; i < len(values); i += 2 {
			m.fields[fmt.Sprint(values[i])] = values[i+1]
		}
		return m, nil
	case ']', ')', '}':
		return nil, closing(c)
	case '"':
		for p.at < len(p.text) && p.text[p.at] != '"' {
			if p.text[p.at] == '\\' {
				p.at++
			}
			p.at++
		}
		if p.at >= len(p.text) {
			p.at = begin
			return nil, errors.New("a string does not end")
		}
		p.at++
		text, err := strconv.Unquote(strings.ReplaceAll(string(p.text[begin:p.at]), "\n", `\n`))
		if p.at < len(p.text) && p.text[p.at] == ':' { // a key in JSON
			p.at++
			return keyword(":" + text), err
		}
		return text, err
	case '#':
		if bytes.HasPrefix(p.text[p.at:], []byte("{")) { // a set
			p.at++
			return p.list('}')
		}
		if bytes.HasPrefix(p.text[p.at:], []byte("_")) { // a value to skip
			p.at++
			if _, err := p.next(); err != nil {
				return nil, err
			}
		} else {
			p.at += len(p.until(delimiters)) // a tag
		}
		return p.next()
	}
	p.at = begin
	word := p.until(delimiters)
	p.at += len(word)
	if word == "nil" || word == "null" {
		return nil, nil
	}
	if strings.HasPrefix(word, ":") {
		return keyword(word), nil
	}
	if n, err := strconv.Atoi(strings.TrimSuffix(word, "N")); err == nil {
		return n, nil
	}
	return word, nil
}

// until returns the text up to the next of some characters.
func (p *ednParser) until(end string) string {
	rest := p.text[p.at:]
	if i := bytes.IndexAny(rest, end); i >= 0 {
		rest = rest[:i]
	}
	return string(rest)
}

// list returns the values up to a closing bracket.
func (p *ednParser) list(end byte) ([]any, error) {
	begin := p.at
	values := []any{}
	for {
		value, err := p.next()
		switch {
		case err == closing(end):
			return values, nil
		case err == io.EOF:
			return nil, fmt.Errorf("the bracket in line %d is not closed by %q", p.line(begin), end)
		case err != nil:
			return nil, err
		}
		values = append(values, value)
	}
}
