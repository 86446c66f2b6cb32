package checker

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// readEvents reads a Jepsen history. It rejects ambiguous input rather than guess its meaning.
func readEvents(text []byte, p parser) (History, error) {
	r := eventReader{
		line: 1, pending: map[int]int{}, spellings: map[spelling]place{},
		appended: map[string]int{}, listed: map[string]int{},
	}
	counted, failed := 0, false
	err := p.each(func(value any, begin int) error {
		r.line, counted = r.line+bytes.Count(text[counted:begin], []byte("\n")), begin
		err := r.add(value)
		failed = err != nil
		return err
	})
	switch {
	case err == nil:
		return r.finish(), nil
	case !failed:
		r.line = lineAt(text, p.position())
	}
	return nil, fmt.Errorf("line %d: %w", r.line, err)
}

// lineAt returns the number of the line at a position.
func lineAt(text []byte, at int) int { return 1 + bytes.Count(text[:at], []byte("\n")) }

// An eventReader pairs Jepsen's invocation and completion events into operations.
type eventReader struct {
	line    int         // of the current event
	history History     // until finish, Call and Return are indexes of times
	pending map[int]int // by process, the index of its operation that has not returned
	blank   []int       // the indexes of the operations :get that returned ""

	times    []time.Duration // of the events
	untimed  bool            // an event has no time
	last     time.Duration   // the latest time
	lastLine int             // of that time

	keyed, unkeyed   int // the line of an operation with a key, and of one without
	spellings        map[spelling]place
	appended, listed map[string]int // by key, the line of an append, and of a read that returned a collection
}

// functions are the operations by their :f.
var functions = map[string]Kind{
	"read": Get, "write": Put, "cas": CompareAndSet, "get": Get, "put": Put, "append": Append, "delete": Delete,
}

// word returns a keyword without its colon, or a string as in JSON.
func word(value any) string {
	if a, isAtom := value.(atom); isAtom {
		value = string(a)
	}
	text, _ := value.(string)
	return strings.TrimPrefix(text, ":")
}

func (r *eventReader) add(value any) error {
	e, isMap := value.(object)
	if !isMap {
		return fmt.Errorf("want an event such as {:process 0, :type :invoke, :f :read}, got %s", brief(value))
	}
	if word(e.field("process")) == "nemesis" {
		return nil
	}
	process, err := strconv.Atoi(word(e.field("process")))
	if err != nil || process < 0 {
		return fmt.Errorf("want the :process as :nemesis or a number from 0 to 2^63-1, got %s",
			brief(e.field("process")))
	}
	if err := r.addTime(e.field("time")); err != nil {
		return err
	}
	switch word(e.field("type")) {
	case "invoke":
		return r.invoke(process, e)
	case "ok":
		return r.complete(process, e, Done)
	case "fail":
		return r.complete(process, e, NeverHappened)
	case "info":
		return r.complete(process, e, Unknown)
	}
	return fmt.Errorf("want the :type :invoke, :ok, :fail or :info, got %s", brief(e.field("type")))
}

// maxTime leaves room to give events with equal times different ones.
const maxTime = 1 << 62

// addTime records the time of an event. If the times contradict the order of events, either may be wrong.
func (r *eventReader) addTime(value any) error {
	ns, err := strconv.ParseInt(word(value), 10, 64)
	switch at := time.Duration(ns); {
	case value == nil:
		r.untimed = true
	case err != nil || at < 0 || at >= maxTime:
		return fmt.Errorf("want the :time as a whole number of nanoseconds from 0 to 2^62, got %s", brief(value))
	case at < r.last:
		return fmt.Errorf("the :time %d is before the time %d in line %d; sort the events, or remove their times",
			at, r.last, r.lastLine)
	default:
		r.last, r.lastLine = at, r.line
	}
	r.times = append(r.times, r.last)
	return nil
}

// now returns the index of the current event in r.times. It stands in for the event's time until finish replaces it.
func (r *eventReader) now() time.Duration { return time.Duration(len(r.times) - 1) }

// keyAndValue returns the key of an event, which may be nil, and its value.
func keyAndValue(e object) (key, value any) {
	key, value = e.field("key"), e.field("value")
	if pair, _ := value.([]any); key == nil && len(pair) == 2 {
		if _, isPair := pair[1].([]any); isPair || word(e.field("f")) != "cas" {
			return pair[0], pair[1]
		}
	}
	return key, value
}

// register is the key of operations without one.
const register = "register"

func (r *eventReader) invoke(process int, e object) error {
	if i, isPending := r.pending[process]; isPending {
		return fmt.Errorf("process %d invokes an operation before the one in line %d has returned",
			process, r.history[i].source.callLine)
	}
	key, value := keyAndValue(e)
	in, err := r.input(e, key, value)
	if err != nil {
		return err
	}
	if key == nil {
		r.unkeyed = r.line
	} else {
		r.keyed = r.line
	}
	if r.keyed > 0 && r.unkeyed > 0 {
		return fmt.Errorf("the operation in line %d has a key, but the one in line %d does not", r.keyed, r.unkeyed)
	}
	r.pending[process] = len(r.history)
	r.history = append(r.history, Operation{
		ID: len(r.history) + 1, Client: process, Replica: -1, Input: in, Call: r.now(), Outcome: Unknown,
		source: source{callLine: r.line},
	})
	if in.Kind == Append {
		r.appended[in.Key] = r.line
	}
	return r.checkAppends(in.Key)
}

// input returns the request in an event.
func (r *eventReader) input(e object, key, value any) (in Input, err error) {
	f := e.field("f")
	in = Input{Kind: functions[word(f)], Key: register}
	if key != nil {
		in.Key, err = r.text(spelling{isKey: true}, key)
		if err != nil {
			return in, err
		}
	}
	switch pair, _ := value.([]any); {
	case in.Kind == "":
		err = fmt.Errorf("want read, write, cas, get, put, append or delete in the field f, got %s", brief(f))
	case in.Kind == Delete && value != nil:
		err = fmt.Errorf("want a delete without a value, got %s", brief(value))
	case !in.Kind.hasValue():
	case in.Kind == CompareAndSet && (len(pair) != 2 || pair[0] == nil || pair[1] == nil):
		err = fmt.Errorf("want the :value of a :cas as [old new], got %s", brief(value))
	case in.Kind == CompareAndSet:
		in.Expect, err = r.text(spelling{key: in.Key}, pair[0])
		if err == nil {
			in.Value, err = r.text(spelling{key: in.Key}, pair[1])
		}
	case value == nil:
		err = fmt.Errorf("want the value of a %s, got nil", brief(f))
	case in.Kind == Append:
		in.Value = textOf(value)
	default:
		in.Value, err = r.text(spelling{key: in.Key}, value)
	}
	return in, err
}

func (r *eventReader) complete(process int, e object, outcome Outcome) error {
	i, isPending := r.pending[process]
	if !isPending {
		return fmt.Errorf("process %d has an event of type %s, but has not invoked an operation",
			process, brief(e.field("type")))
	}
	delete(r.pending, process)
	op := &r.history[i]
	value, err := r.match(op, e, outcome)
	if err != nil || outcome == Unknown {
		return err
	}
	op.Outcome = outcome
	op.Return = r.now()
	op.source.returnLine = r.line
	switch in := op.Input; {
	case outcome != Done:
	case in.Kind == CompareAndSet:
		op.Output = Output{Value: in.Expect, Found: true, Swapped: true}
	case in.Kind == Append:
		op.Output = Output{Hidden: true}
	case in.Kind == Get && value != nil:
		op.Output.Found = true
		op.Output.Value, err = r.text(spelling{key: in.Key}, value)
		switch value.(type) {
		case []any, set, object:
			r.listed[in.Key] = r.line
		}
		if value == "" && word(e.field("f")) == "get" {
			r.blank = append(r.blank, i)
		}
	}
	return errors.Join(err, r.checkAppends(op.Input.Key))
}

// match returns the value of a completion, or an error if it belongs to another request. The completion may
// omit the key and the value. After a failure, the value may be anything, such as :timed-out.
func (r *eventReader) match(op *Operation, e object, outcome Outcome) (value any, err error) {
	differs := func(field string, got any) error {
		return fmt.Errorf("process %d invoked %s in line %d, but this event has the %s %s",
			op.Client, op.Input, op.source.callLine, field, brief(got))
	}
	key, value := keyAndValue(e)
	switch {
	case functions[word(e.field("f"))] != op.Input.Kind:
		return nil, differs(":f", e.field("f"))
	case key != nil && textOf(key) != op.Input.Key:
		return nil, differs("key", key)
	case outcome != Done || !op.Input.Kind.hasValue() || value == nil:
		return value, nil
	}
	if in, err := r.input(e, key, value); err != nil || in.Value != op.Input.Value || in.Expect != op.Input.Expect {
		return nil, differs("value", value)
	}
	return value, nil
}

// checkAppends returns an error if the appends to a key make a list. [Apply] appends to a string.
func (r *eventReader) checkAppends(key string) error {
	if r.appended[key] > 0 && r.listed[key] > 0 {
		return fmt.Errorf("line %d appends to key %s, so want a string from the read in line %d, got a collection",
			r.appended[key], name(key), r.listed[key])
	}
	return nil
}

// textOf returns a key or a value as [Input] has it.
func textOf(value any) string {
	if text, isString := value.(string); isString {
		return text
	}
	return literal(value)
}

// A spelling is the text of a key, or of a value of a key.
type spelling struct {
	isKey     bool
	key, text string
}

// A place records where a spelling first occurred, and whether it was a string there.
type place struct {
	line     int
	isString bool
}

// text converts a key or value with [textOf]. It returns an error if the history uses both "1" and 1 in the same role,
// because the checker could not tell them apart.
func (r *eventReader) text(s spelling, value any) (string, error) {
	s.text = textOf(value)
	_, isString := value.(string)
	first, known := r.spellings[s]
	if !known {
		r.spellings[s] = place{r.line, isString}
	} else if first.isString != isString {
		return "", fmt.Errorf("%s is here and in line %d, but only once as a string; use one type",
			brief(value), first.line)
	}
	return s.text, nil
}

// finish returns the history with its times.
func (r *eventReader) finish() History {
	var last time.Duration // 0 is the time of initial values
	for i, at := range r.times {
		if r.untimed {
			at = time.Duration(i+1) * time.Millisecond
		}
		last = max(at, last+1) // at equal times, the order of events counts
		r.times[i] = last
	}
	hasEmpty := map[string]bool{} // by key
	for i := range r.history {
		op := &r.history[i]
		op.Call, op.source.untimed = r.times[op.Call], r.untimed
		if op.Outcome != Unknown {
			op.Return = r.times[op.Return]
		}
		in := op.Input
		isEmpty := in.Kind.hasValue() && in.Value == "" || in.Kind == CompareAndSet && in.Expect == ""
		if isEmpty && op.Outcome != NeverHappened {
			hasEmpty[in.Key] = true
		}
	}
	// In Porcupine's tests and in the labs, a get returns "" for a missing key.
	for _, i := range r.blank {
		r.history[i].Output.Found = hasEmpty[r.history[i].Input.Key]
	}
	return r.history
}
