package node

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// A Mistake describes a part of a line that does not follow the protocol.
type Mistake struct {
	// At is the path of the part, such as actions[2].send.to. It is empty for the whole line.
	At string
	// Expected describes a correct value, and Got the actual one.
	Expected, Got string
}

// Error returns the mistake in one line.
func (m *Mistake) Error() string {
	text := fmt.Sprintf("expected %s, got %s", m.Expected, m.Got)
	if m.At == "" {
		return text
	}
	return m.At + ": " + text
}

// excerptBytes is the length at which excerpt truncates a value.
const excerptBytes = 120

func excerpt(raw []byte) string {
	text := strings.ToValidUTF8(string(raw[:min(len(raw), excerptBytes)]), "?")
	switch {
	case len(raw) == 0:
		return "an empty line"
	case len(raw) > excerptBytes:
		return fmt.Sprintf("%s… (%d bytes)", text, len(raw))
	}
	return text
}

// decode parses a line into the struct that target points to. A field of that struct is required unless its tag has
// omitempty. A required field must be nil until it is parsed. decode returns a [Mistake] if the line does not fit.
func decode(line []byte, target any) error {
	line = bytes.TrimSpace(line)
	if fits(line, target) {
		return nil
	}
	var syntax *json.SyntaxError
	switch err := json.Unmarshal(line, new(json.RawMessage)); {
	case errors.As(err, &syntax) && syntax.Offset > 1:
		at := fmt.Sprintf("byte %d of %d", syntax.Offset, len(line))
		return &Mistake{At: at, Expected: "JSON", Got: fmt.Sprintf("%s (%v)", excerpt(line), syntax)}
	case err != nil:
		return &Mistake{Expected: "an object in JSON", Got: excerpt(line)}
	}
	return locate(line, reflect.TypeOf(target).Elem(), "")
}

// fits parses raw into target. It reports whether raw is one value with all required fields, and no unknown ones.
func fits(raw []byte, target any) bool {
	decoder := json.NewDecoder(bytes.NewReader(raw))
	decoder.DisallowUnknownFields()
	return decoder.Decode(target) == nil && decoder.InputOffset() == int64(len(raw)) &&
		isComplete(reflect.ValueOf(target))
}

// isComplete reports whether all structs in v have their required fields.
func isComplete(v reflect.Value) bool {
	switch v = reflect.Indirect(v); {
	case v.Kind() == reflect.Pointer:
		return isComplete(v)
	case v.Kind() == reflect.Struct:
		for field, value := range v.Fields() {
			if _, required := tagOf(field); required && value.IsNil() || !isComplete(value) {
				return false
			}
		}
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct:
		for i := range v.Len() {
			if !isComplete(v.Index(i)) {
				return false
			}
		}
	}
	return true
}

func tagOf(field reflect.StructField) (name string, required bool) {
	name, optional := strings.CutSuffix(field.Tag.Get("json"), ",omitempty")
	return name, !optional
}

// locate returns the mistake in the smallest part of valid JSON that does not fit its type. The errors of package json
// name neither the element of a list nor the place of an unknown field. at is the path of raw.
func locate(raw []byte, t reflect.Type, at string) *Mistake {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	var fields map[string]json.RawMessage
	var elements []json.RawMessage
	expected := expectation("a list")
	switch err := json.Unmarshal(raw, reflect.New(t).Interface()); {
	case t.Kind() == reflect.Struct && json.Unmarshal(raw, &fields) == nil:
		return locateField(raw, fields, t, at)
	case t.Kind() == reflect.Struct:
		expected = "an object"
	case t.Kind() == reflect.Bool:
		expected = "true or false"
	case t.Kind() == reflect.Slice && t.Name() == "" && json.Unmarshal(raw, &elements) == nil:
		for i, element := range elements {
			if !fits(element, reflect.New(t.Elem()).Interface()) {
				return locate(element, t.Elem(), fmt.Sprintf("%s[%d]", at, i))
			}
		}
	case errors.As(err, &expected):
	case t.Kind() == reflect.String || t == reflect.TypeFor[base64Bytes]():
		expected = "a string"
	}
	return &Mistake{At: at, Expected: string(expected), Got: excerpt(raw)}
}

// locateField is [locate] for an object with the given fields.
func locateField(raw []byte, fields map[string]json.RawMessage, t reflect.Type, at string) *Mistake {
	var names []string
	for field := range t.Fields() {
		name, _ := tagOf(field)
		names = append(names, name)
	}
	known := "only the fields " + strings.Join(names, ", ")
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains(names, name) {
			return &Mistake{At: at, Expected: known, Got: "the field " + excerpt([]byte(name))}
		}
	}
	for field := range t.Fields() {
		name, required := tagOf(field)
		value, parsed := fields[name], reflect.New(field.Type)
		if value != nil && !fits(value, parsed.Interface()) {
			return locate(value, field.Type, strings.TrimPrefix(at+"."+name, "."))
		}
		if required && parsed.Elem().IsNil() {
			return &Mistake{At: at, Expected: "a field " + name, Got: excerpt(raw)}
		}
	}
	return &Mistake{At: at, Expected: "each field only once", Got: excerpt(raw)}
}
