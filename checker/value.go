package checker

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A parser reads the values of a file in EDN or JSON. A value is nil, a string, an [atom], a list ([]any),
// a [set] or an [object].
type parser interface {
	// each calls f with each value of the file and the position of its beginning. It calls f with the
	// elements of an outermost list, so that it need not keep them.
	each(f func(value any, begin int) error) error
	// position returns how many bytes the parser has read.
	position() int
}

// An atom is a number, a symbol such as true, or a keyword with its colon.
type atom string

var decimal = regexp.MustCompile(`^\+?(-?\d+)(?:(\.\d*[1-9])0*|\.0*)?[NM]?$`)

// newAtom returns the same atom for 1, 1N and 1.0.
func newAtom(text string) atom {
	if strings.ContainsAny(text, "+.NM") {
		text = decimal.ReplaceAllString(text, "$1$2")
	}
	return atom(text)
}

// A set is an EDN set. The order of its elements is irrelevant.
type set []any

// An object is an EDN map or a JSON object. Its keys and values alternate, and no two keys are equal.
type object []any

// newObject returns the map with keys and values that alternate.
func newObject(values []any) (object, error) {
	if len(values)%2 != 0 {
		return nil, errors.New("a map has a key without a value")
	}
	if hasDistinctNames(values) {
		return values, nil
	}
	seen := map[string]bool{}
	for key := range object(values).all {
		text := literal(key)
		if name := nameOf(key); name != "" { // An event's field is either of :value and "value".
			text = literal(name)
		}
		if seen[text] {
			return nil, fmt.Errorf("a map has the key %s twice", brief(key))
		}
		seen[text] = true
	}
	return values, nil
}

// hasDistinctNames reports whether an object is a usual event, whose few keys need no hash table to be told apart.
func hasDistinctNames(o object) bool {
	var names [10]string
	if len(o)/2 > len(names) {
		return false
	}
	for i := range len(o) / 2 {
		names[i] = nameOf(o[2*i])
		if names[i] == "" || slices.Contains(names[:i], names[i]) {
			return false
		}
	}
	return true
}

// all yields the keys with their values.
func (o object) all(yield func(key, value any) bool) {
	for i := 0; i < len(o) && yield(o[i], o[i+1]); i += 2 {
	}
}

// nameOf returns the name of a key that is a keyword, or a string as in JSON. For other keys, it returns "".
func nameOf(key any) string {
	if keyword, isAtom := key.(atom); isAtom && strings.HasPrefix(string(keyword), ":") {
		return string(keyword[1:])
	}
	name, _ := key.(string)
	return name
}

// field returns the value of the first key with a name, or nil.
func (o object) field(name string) any {
	for i := 0; i < len(o); i += 2 {
		if nameOf(o[i]) == name {
			return o[i+1]
		}
	}
	return nil
}

// byLiteral returns the values by the [literal] of their keys.
func (o object) byLiteral() map[string]any {
	values := map[string]any{}
	for key, value := range o.all {
		values[literal(key)] = value
	}
	return values
}

// literal returns a value as EDN. Equal values have the same literal, and different ones do not.
func literal(value any) string {
	var parts []string
	switch v := value.(type) {
	case string:
		return strconv.Quote(v)
	case atom:
		return string(v)
	case []any:
		for _, element := range v {
			parts = append(parts, literal(element))
		}
		return "[" + strings.Join(parts, " ") + "]"
	case set:
		for _, element := range v {
			parts = append(parts, literal(element))
		}
		slices.Sort(parts)
		return "#{" + strings.Join(parts, " ") + "}"
	case object:
		values := v.byLiteral()
		for _, key := range slices.Sorted(maps.Keys(values)) {
			parts = append(parts, key+" "+literal(values[key]))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return "nil"
}

// brief returns a value for a message: short, and without control characters.
func brief(value any) string {
	if text, isString := value.(string); isString {
		return quote(text)
	}
	text := literal(value)
	if len(text) > maxQuoted || strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return quote(text)
	}
	return text
}

// checkLimits returns an error if a parser is too deep in brackets, or has read too many bytes of an event.
func checkLimits(depth, bytes int) error {
	switch {
	case depth > maxDepth:
		return fmt.Errorf("values are nested more than %d deep", maxDepth)
	case bytes > maxEvent:
		return fmt.Errorf("an event is larger than %d MiB", maxEvent>>20)
	}
	return nil
}

var escapes = regexp.MustCompile(`(?i)\\(ufffd|.)`)

// checkSurrogates returns an error if encoding/json has replaced an unpaired surrogate in raw by U+FFFD. Different
// values could then compare equal, which could hide a violation.
func checkSurrogates(raw []byte, decoded string) error {
	replaced := strings.Count(decoded, "\ufffd")
	if replaced == 0 {
		return nil
	}
	replaced -= strings.Count(string(raw), "\ufffd")
	for _, escape := range escapes.FindAll(raw, -1) {
		if strings.EqualFold(string(escape), `\ufffd`) {
			replaced--
		}
	}
	if replaced > 0 {
		return errors.New(`a string has half of a surrogate pair, such as \ud83d`)
	}
	return nil
}
