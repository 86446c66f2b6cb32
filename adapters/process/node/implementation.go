package node

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/internal/fields"
	"github.com/raftcheck/raftcheck/raftiface"
)

// runTimeout is how long a run may make no progress in real time. It is longer than
// [Command.Timeout], because a node may wait for a processor.
const runTimeout = time.Minute

// Implementation asks the program for its name and features, and returns an implementation
// whose replicas are processes of the program.
func Implementation(c Command) (raftiface.Implementation, error) {
	impl, resets, err := c.hello()
	if err != nil {
		return raftiface.Implementation{}, err
	}
	program := &program{command: c, resets: resets}
	impl.Translate = translate
	impl.WallTimeout = runTimeout
	impl.Make = func(env raftiface.Env) (raftiface.Raft, error) {
		r, err := newRaft(env, program)
		if err != nil {
			return nil, err // not r: a nil *Raft in an interface is not nil
		}
		return r, nil
	}
	if err := impl.Validate(); err != nil {
		return raftiface.Implementation{}, fmt.Errorf("the answer of node %v to hello: %w", c, err)
	}
	return impl, nil
}

// hello starts a process, sends Hello, and returns the decoded answer.
func (c Command) hello() (impl raftiface.Implementation, resets bool, err error) {
	p, err := c.Run()
	if err != nil {
		return impl, false, err
	}
	defer p.End()
	line, err := p.Ask(Event{Event: Hello, Protocol: Version}.Line())
	if err == nil {
		impl, resets, err = DecodeHello(line)
	}
	if err != nil {
		return impl, false, fmt.Errorf("node %v, event hello: %w\n%s", c, err, p.ExitReport())
	}
	return impl, resets, nil
}

// DecodeHello parses the answer to Hello. If resets is true, an Init resets a running process.
// DecodeHello returns a [Mistake] if the answer does not follow the protocol.
func DecodeHello(line []byte) (impl raftiface.Implementation, resets bool, err error) {
	defer catch(&err)
	o := parse(line).object("protocol", "name", "version", "features", "timing", "sizes", "trailing_entries", "elections_only", "known", "resets")
	if v := o.get("protocol"); v.integer(0) != Version {
		v.wrong(fmt.Sprintf("%d, the version of the protocol", Version))
	}
	impl.Name, impl.Version = o.get("name").text(), o.get("version").text()
	for _, name := range o.each("features") {
		name.declare(&impl.Features)
	}
	if v, found := o.find("timing"); found {
		impl.Timing = v.timing()
	}
	for _, size := range o.each("sizes") {
		impl.Sizes = append(impl.Sizes, size.integer(1))
	}
	if v, found := o.find("trailing_entries"); found {
		impl.TrailingEntries = v.integer(0)
	}
	if v, found := o.find("elections_only"); found {
		impl.ElectionsOnly = v.boolean()
	}
	for _, issue := range o.each("known") {
		impl.Known = append(impl.Known, issue.known())
	}
	if v, found := o.find("resets"); found {
		resets = v.boolean()
	}
	return impl, resets, nil
}

// declare sets the feature whose name is the value.
func (v value) declare(features *raftiface.Features) {
	var names []string
	for _, field := range reflect.VisibleFields(reflect.TypeFor[raftiface.Features]()) {
		names = append(names, field.Name)
	}
	name := v.text()
	if !slices.Contains(names, name) {
		v.wrong("one of the features " + strings.Join(names, ", "))
	}
	reflect.ValueOf(features).Elem().FieldByName(name).SetBool(true)
}

func (v value) known() raftiface.KnownIssue {
	o := v.object("scenario", "property", "fact", "quote", "reason", "address", "rare")
	k := raftiface.KnownIssue{Scenario: o.get("scenario").name(), Property: o.get("property").text(), Reason: o.get("reason").text()}
	if fact, found := o.find("fact"); found {
		k.Fact = raftiface.FactKind(fact.text())
	}
	if quote, found := o.find("quote"); found {
		k.Quote = quote.text()
	}
	if address, found := o.find("address"); found {
		k.Address = address.text()
	}
	if rare, found := o.find("rare"); found {
		k.Rare = rare.boolean()
	}
	return k
}

func (v value) timing() (t raftiface.Timing) {
	o := v.object("election", "heartbeat")
	if d, found := o.find("election"); found {
		t.Election = time.Duration(d.integer(1))
	}
	if d, found := o.find("heartbeat"); found {
		t.Heartbeat = time.Duration(d.integer(1))
	}
	return t
}

// translate returns the meaning of a message whose type and fields have the paper's names. It
// returns false for other messages.
func translate(_ string, content any, _ bool) (meaning raftiface.Message, ok bool) {
	m, isMessage := content.(*Message)
	if !isMessage {
		return meaning, false
	}
	var body map[string]any
	decoder := json.NewDecoder(bytes.NewReader(m.Body))
	decoder.UseNumber()
	if decoder.Decode(&body) != nil {
		return meaning, false
	}
	return fields.ReadObject(body)
}
