package checker

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Jepsen's tests add their own fields to events, so unknown fields are allowed. The exception is a field that may
// hold the key or the result, because ignoring it would change the verdict.

// knownFields are the fields that the reader uses, and the usual ones that say where and when an event happened.
var knownFields = []string{
	"process", "type", "f", "key", "value", "time", "error",
	"index", "exception", "debug", "node", "server", "replica", "host", "client", "thread", "timestamp", "latency",
}

// unknownFields returns the sorted literals of the other fields' keys, except for fields that are nil.
func unknownFields(e object) (unknown []string) {
	for key, value := range e.all {
		if value != nil && !slices.Contains(knownFields, strings.TrimPrefix(nameOf(key), ":")) {
			unknown = append(unknown, literal(key))
		}
	}
	slices.Sort(unknown)
	return unknown
}

// A fieldError says that an unknown field may change the meaning of an event.
type fieldError struct{ field, advice string }

func (e fieldError) Error() string {
	return fmt.Sprintf("the field %s is unknown, and %s. Otherwise, remove the field", brief(atom(e.field)), e.advice)
}

// withUnknownFields adds an unknown field to an error about an event, because it may be a misspelled one.
func withUnknownFields(err error, e object) error {
	if err == nil || errors.As(err, &fieldError{}) {
		return err
	}
	var names []string
	for _, field := range unknownFields(e) {
		names = append(names, "the field "+brief(atom(field)))
	}
	if names == nil {
		return err
	}
	const maxNamed = 3
	return fmt.Errorf("%w (raftcheck ignores %s)", err, strings.Join(names[:min(len(names), maxNamed)], " and "))
}

// checkKeyLike returns an error if invocations without a key differ in an unknown field.
func (r *eventReader) checkKeyLike(e object) error {
	unknown := unknownFields(e)
	if unknown == nil {
		return nil
	}
	values := e.byLiteral()
	for _, field := range unknown {
		value := literal(values[field])
		if first, known := r.keyLike[field]; known && first != value {
			return fieldError{field, `may be the key. If it is, name it "key"`}
		}
		r.keyLike[field] = value
	}
	return nil
}

// checkResultFields returns an error if a completion has an unknown field that may be the result of the operation.
// value is the result in the known field.
func checkResultFields(op Operation, value any, invocation, completion object) error {
	unknown := unknownFields(completion)
	if unknown == nil {
		return nil
	}
	before, after := invocation.byLiteral(), completion.byLiteral()
	for _, field := range unknown {
		content := literal(after[field])
		isDone := op.Outcome == Done
		saysNo := content == "false"
		switch kind := op.Input.Kind; {
		case content == literal(before[field]): // It was known before the result.
		case kind == CompareAndSet && (saysNo || isDone && content != "true"):
			return fieldError{field, `may say that the cas did not swap. If it does, ` +
				`write "type": "fail" and "error": "precondition-failed"`}
		case kind == Get && isDone && (value == nil) != saysNo:
			return fieldError{field, `may be the result of the read. If it is, ` +
				`put the result in "value", with null for a missing key`}
		case kind != Get && isDone && saysNo:
			return fieldError{field, `may say that the write had no effect. If it does, write "type": "fail"`}
		}
	}
	return nil
}
