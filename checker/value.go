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

// An object is an EDN map or a JSON object. Each key is stored as its [literal].
type object map[string]any

// newObject returns the map with keys and values that alternate.
func newObject(values []any) (object, error) {
	if len(values)%2 != 0 {
		return nil, errors.New("a map has a key without a value")
	}
	o := object{}
	for pair := range slices.Chunk(values, 2) {
		key := literal(pair[0])
		if _, repeated := o[key]; repeated {
			return nil, fmt.Errorf("a map has the key %s twice", brief(pair[0]))
		}
		o[key] = pair[1]
	}
	return o, nil
}

// field returns the value of a key that is a keyword, or a string as in JSON.
func (o object) field(name string) any {
	if value, found := o[":"+name]; found {
		return value
	}
	return o[`"`+name+`"`]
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
		for _, key := range slices.Sorted(maps.Keys(v)) {
			parts = append(parts, key+" "+literal(v[key]))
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
