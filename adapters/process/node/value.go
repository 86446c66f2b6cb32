package node

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/raftcheck/raftcheck/raftiface"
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

// catch recovers from a panic with a [Mistake] and stores it in err.
func catch(err *error) {
	switch v := recover().(type) {
	case nil:
	case *Mistake:
		*err = v
	default:
		panic(v)
	}
}

// A value is a part of a line. Its methods panic with a [Mistake] if it has the wrong type.
type value struct {
	at  string
	raw json.RawMessage
}

// parse checks that a line is valid JSON. The other methods rely on that, so they do not
// validate a long state again.
func parse(line []byte) value {
	v := value{raw: bytes.TrimSpace(line)}
	if json.Valid(v.raw) {
		return v
	}
	var syntax *json.SyntaxError
	var nothing any
	if err := json.Unmarshal(v.raw, &nothing); errors.As(err, &syntax) && syntax.Offset > 1 {
		panic(&Mistake{At: fmt.Sprintf("byte %d of %d", syntax.Offset, len(v.raw)), Expected: "JSON", Got: fmt.Sprintf("%s (%v)", excerpt(v.raw), syntax)})
	}
	v.wrong("an object in JSON")
	return v
}

// wrong panics with a [Mistake].
func (v value) wrong(expected string) {
	panic(&Mistake{At: v.at, Expected: expected, Got: excerpt(v.raw)})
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

// An object is a value that has fields.
type object struct {
	value
	fields map[string]value
}

// anyObject parses an object with any fields.
func (v value) anyObject() object {
	if v.raw[0] != '{' {
		v.wrong("an object")
	}
	o := object{v, map[string]value{}}
	for _, field := range elements(v.raw) {
		name, raw := cutName(field)
		at := name
		if v.at != "" {
			at = v.at + "." + name
		}
		o.fields[name] = value{at, raw}
	}
	return o
}

// object parses an object that has only the known fields.
func (v value) object(known ...string) object {
	o := v.anyObject()
	var unknown []string
	for name := range o.fields {
		if !slices.Contains(known, name) {
			unknown = append(unknown, name)
		}
	}
	if len(unknown) > 0 {
		panic(&Mistake{At: v.at, Expected: "only the fields " + strings.Join(known, ", "), Got: "the field " + slices.Min(unknown)})
	}
	return o
}

// find returns an optional field. It returns false if the field is missing or null.
func (o object) find(name string) (v value, found bool) {
	v, found = o.fields[name]
	return v, found && string(v.raw) != "null"
}

// get returns a required field.
func (o object) get(name string) value {
	v, found := o.fields[name]
	if !found {
		o.wrong("a field " + name)
	}
	return v
}

// each returns the elements of an optional list.
func (o object) each(name string) []value {
	if v, found := o.find(name); found {
		return v.list()
	}
	return nil
}

// findIn is like find, but the field may only appear in the answers to some events.
func (o object) findIn(event, name string, events ...string) (v value, found bool) {
	v, found = o.find(name)
	if found && !slices.Contains(events, event) {
		v.wrong("no such field in the answer to " + event + "; it is for " + strings.Join(events, " and "))
	}
	return v, found
}

func (v value) list() (all []value) {
	if v.raw[0] != '[' {
		v.wrong("a list")
	}
	for i, r := range elements(v.raw) {
		all = append(all, value{fmt.Sprintf("%s[%d]", v.at, i), r})
	}
	return all
}

// largest is the largest integer that all languages read exactly from JSON.
const largest = 1 << 53

// integer parses an integer that is not below least.
func (v value) integer(least int) int {
	n, err := strconv.ParseInt(string(v.raw), 10, 64)
	if err != nil || n < int64(least) || n > largest {
		v.wrong(fmt.Sprintf("an integer of at least %d", least))
	}
	return int(n)
}

func (v value) replica(replicas int) int {
	n, err := strconv.Atoi(string(v.raw))
	if err != nil || n < 0 || n >= replicas {
		v.wrong(fmt.Sprintf("a replica's number, from 0 to %d", replicas-1))
	}
	return n
}

func (v value) boolean() bool {
	switch string(v.raw) {
	case "true":
		return true
	case "false":
		return false
	}
	v.wrong("true or false")
	return false
}

func (v value) text() string {
	if v.raw[0] != '"' {
		v.wrong("a string")
	}
	return unquoted(v.raw)
}

// name parses a string that is not empty.
func (v value) name() string {
	name := v.text()
	if name == "" {
		v.wrong("a string that is not empty")
	}
	return name
}

// bytes parses base64. It never returns nil.
func (v value) bytes() []byte {
	data, err := base64.StdEncoding.DecodeString(v.text())
	if err != nil {
		v.wrong(fmt.Sprintf("bytes in base64, with padding (%v)", err))
	}
	return append([]byte{}, data...)
}

func (v value) command() any {
	command, err := decodeCommand(v.bytes())
	if err != nil {
		v.wrong(fmt.Sprintf("a command from an event start (%v)", err))
	}
	return command
}

func (v value) members(replicas int) raftiface.Membership {
	o := v.object("voters", "learners", "outgoing")
	list := func(name string) (all []int) {
		for _, replica := range o.each(name) {
			all = append(all, replica.replica(replicas))
		}
		return all
	}
	m := raftiface.Membership{Voters: list("voters"), Learners: list("learners"), Outgoing: list("outgoing")}
	if err := m.Validate(replicas); err != nil {
		v.wrong(fmt.Sprintf("a configuration (%v)", err))
	}
	return m
}

// json parses any value and returns it without spaces and with sorted fields. The network
// decides the delivery of a message by its content, so the form must not depend on the node.
func (v value) json() []byte {
	decoder := json.NewDecoder(bytes.NewReader(v.raw))
	decoder.UseNumber()
	var content any
	if err := decoder.Decode(&content); err != nil {
		v.wrong(fmt.Sprintf("JSON (%v)", err))
	}
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(content); err != nil {
		v.wrong(fmt.Sprintf("JSON (%v)", err))
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}
