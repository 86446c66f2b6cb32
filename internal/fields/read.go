// Package fields reads the messages of an implementation in the terms of Figure 2 of the Raft paper. It finds
// their meaning from the names of methods, types and fields. Package rules checks the result.
package fields

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"
	"sync"

	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/trace"
)

// A Translator is [raftiface.Implementation.Translate].
type Translator func(method string, content any, reply bool) (m raftiface.Message, ok bool)

// Reader returns a function that sets the field Raft of a message, or the field Unread if it
// cannot read the message. The function is safe for concurrent use. Without a translator, it
// reads messages by the names of their fields.
func Reader(translate Translator) func(m *trace.Message, content any) {
	if translate == nil {
		translate = byNames
	}
	return func(m *trace.Message, content any) {
		if m.Request != nil {
			m.Raft = readReply(translate, m, content)
			if m.Raft == nil && m.Request.Raft != nil {
				m.Unread = "the reply of " + m.Method + describeType(content)
			}
			return
		}
		if raft, ok := translate(m.Method, content, false); ok {
			m.Raft = &raft
		} else {
			m.Unread = describeContent(m.Method, content)
		}
	}
}

// readReply returns the content of a reply, or nil. Errors and replies to other messages say
// nothing about a replica.
func readReply(translate Translator, m *trace.Message, content any) *raftiface.Message {
	request := m.Request.Raft
	if request == nil {
		return nil
	}
	_, failed := content.(error)
	if failed || request.Kind == raftiface.MessageOther {
		return &raftiface.Message{}
	}
	raft, ok := translate(m.Method, content, true)
	if !ok || raft.Kind != raftiface.MessageOther && raft.Kind != request.Kind+1 {
		return nil
	}
	return &raft
}

var descriptions sync.Map // of unread requests, by method and type

// describeContent describes a message: "Raft.AppendEntries{Term int, Data []string}".
func describeContent(method string, content any) string {
	t := reflect.TypeOf(content)
	for t != nil && t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t == nil || t.Kind() != reflect.Struct {
		return fmt.Sprintf("%s(%T)", method, content)
	}
	key := [2]any{method, t}
	if text, ok := descriptions.Load(key); ok {
		return text.(string)
	}
	text := method + describeFields(t, true)
	var missing []string
	for _, n := range needed[kindOf(method)] {
		if !layoutOf(t).has(n.field) {
			missing = append(missing, n.name)
		}
	}
	known := kindOf(method) != anyMethod || strings.Contains(normalize(method), "append")
	if known && len(missing) > 0 {
		text += " without " + strings.Join(missing, ", ")
	}
	descriptions.Store(key, text)
	return text
}

// describeType describes the fields of a value, or its type.
func describeType(content any) string {
	if v := indirect(reflect.ValueOf(content)); v.Kind() == reflect.Struct {
		return describeFields(v.Type(), true)
	}
	return fmt.Sprintf("(%T)", content)
}

// needed are the fields without which a request cannot be read.
var needed = map[raftiface.MessageKind][]struct {
	field field
	name  string
}{
	raftiface.MessageRequestVote:     {{term, "Term"}, {lastLogIndex, "LastLogIndex"}, {lastLogTerm, "LastLogTerm"}},
	raftiface.MessageInstallSnapshot: {{term, "Term"}, {lastIncludedIndex, "LastIncludedIndex"}, {lastIncludedTerm, "LastIncludedTerm"}},
	anyMethod:                        {{term, "Term"}, {prevLogIndex, "PrevLogIndex"}, {prevLogTerm, "PrevLogTerm"}},
}

// describeFields describes the fields of a struct. If nested, it includes those of the elements of
// slices.
func describeFields(t reflect.Type, nested bool) string {
	var fields []string
	for _, field := range reflect.VisibleFields(t) {
		text := field.Type.String()
		if nested && field.Type.Kind() == reflect.Slice && field.Type.Elem().Kind() == reflect.Struct {
			element := field.Type.Elem()
			text = "[]" + cmp.Or(element.Name(), "struct") + describeFields(element, false)
		}
		fields = append(fields, field.Name+" "+text)
	}
	return "{" + strings.Join(fields, ", ") + "}"
}

// byNames reads messages whose fields have the names of Figure 2.
func byNames(method string, content any, reply bool) (m raftiface.Message, ok bool) {
	v, kind := structWith(indirect(reflect.ValueOf(content)), term), kindOf(method)
	if !v.IsValid() {
		return m, kind == raftiface.MessageOther
	}
	f := layoutOf(v.Type())
	m.Commit = -1
	if m.Term, ok = f.number(v, term); !ok {
		return m, false
	}
	if pre, _ := f.bool(v, preVote); pre || kind == raftiface.MessageOther {
		return m, true
	}
	if reply {
		return f.reply(v, m, kind)
	}
	return f.request(v, m, kind)
}

func (f *layout) request(v reflect.Value, m raftiface.Message, kind raftiface.MessageKind) (read raftiface.Message, ok bool) {
	if f.has(prevLogIndex, prevLogTerm) {
		if kind != anyMethod {
			return m, false // sent to the wrong method
		}
		return f.appendEntries(v, m)
	}
	m.Kind = kind
	switch kind {
	case raftiface.MessageRequestVote:
		m.Last, ok = f.entry(v, lastLogIndex, lastLogTerm)
	case raftiface.MessageInstallSnapshot:
		m.Last, ok = lastIncluded(v, lastIncludedTerm)
	}
	return m, ok
}

// lastIncluded returns the last entry of a snapshot, whose index and term are in a struct or in a
// part of it. The message itself also has the term of its sender, so a part may call the term of the
// entry just Term.
func lastIncluded(v reflect.Value, entryTerm field) (last raftiface.EntryID, ok bool) {
	if last, ok = layoutOf(v.Type()).entry(v, lastIncludedIndex, entryTerm); ok {
		return last, true
	}
	for i := range v.NumField() {
		if part := indirect(v.Field(i)); part.Kind() == reflect.Struct {
			for _, name := range []field{lastIncludedTerm, term} {
				if last, ok = lastIncluded(part, name); ok {
					return last, true
				}
			}
		}
	}
	return raftiface.EntryID{}, false
}

// appendEntries completes an AppendEntries request.
func (f *layout) appendEntries(v reflect.Value, m raftiface.Message) (read raftiface.Message, ok bool) {
	m.Kind = raftiface.MessageAppendEntries
	if m.Prev, ok = f.entry(v, prevLogIndex, prevLogTerm); !ok {
		return m, false
	}
	if commit, ok := f.number(v, leaderCommit); ok {
		m.Commit = commit
	}
	list, ok := f.value(v, entries)
	if !ok {
		return m, !f.opaque // heartbeats may have a type of their own
	}
	if list.Kind() != reflect.Slice {
		return m, false
	}
	for n := range list.Len() {
		e, ok := readEntry(list.Index(n), m.Prev.Index+1+n)
		if !ok {
			return m, false
		}
		m.Entries = append(m.Entries, e)
	}
	return m, true
}

// readEntry reads an entry at a place in the log. It ignores an index in the entry, because some
// implementations number only the commands there.
func readEntry(v reflect.Value, place int) (e raftiface.EntryID, ok bool) {
	for _, name := range []field{term, entryTerm} {
		if part := structWith(indirect(v), name); part.IsValid() {
			number, ok := layoutOf(part.Type()).number(part, name)
			return raftiface.EntryID{Index: place, Term: number}, ok
		}
	}
	if part := indirect(v); part.Kind() == reflect.Struct {
		if number := layoutOf(part.Type()).only; number != nil {
			return raftiface.EntryID{Index: place, Term: int(part.FieldByIndex(number).Int())}, true
		}
	}
	return raftiface.EntryID{}, false
}

func (f *layout) reply(v reflect.Value, m raftiface.Message, kind raftiface.MessageKind) (read raftiface.Message, ok bool) {
	switch kind {
	case raftiface.MessageRequestVote:
		m.Kind = raftiface.MessageRequestVoteReply
		m.Yes, ok = f.bool(v, voteGranted)
	case raftiface.MessageInstallSnapshot:
		m.Kind, ok = raftiface.MessageInstallSnapshotReply, true
	default:
		m.Kind = raftiface.MessageAppendEntriesReply
		m.Yes, ok = f.bool(v, success)
	}
	return m, ok
}

// anyMethod is the kind of all other methods. AppendEntries is recognized by its fields.
const anyMethod raftiface.MessageKind = -1

var kinds sync.Map // of methods

// kindOf returns the kind of request that a method handles, by its name. It is MessageOther for
// pre-votes, such as RequestPreVote or PreRequestVote, and for TimeoutNow (thesis, section 3.10).
func kindOf(method string) raftiface.MessageKind {
	if k, ok := kinds.Load(method); ok {
		return k.(raftiface.MessageKind)
	}
	name, kind := normalize(method), anyMethod
	_, after, pre := strings.Cut(name, "pre")
	switch {
	case pre && strings.Contains(after, "vote"), strings.Contains(name, "timeoutnow"):
		kind = raftiface.MessageOther
	case strings.Contains(name, "snapshot") || strings.Contains(name, "install"):
		kind = raftiface.MessageInstallSnapshot
	case strings.Contains(name, "vote"):
		kind = raftiface.MessageRequestVote
	}
	kinds.Store(method, kind)
	return kind
}

// KindOf returns the kind of request that the name of a method suggests. It returns MessageOther for other names.
func KindOf(method string) raftiface.MessageKind {
	if kind := kindOf(method); kind != anyMethod {
		return kind
	}
	if strings.Contains(normalize(method), "append") {
		return raftiface.MessageAppendEntries
	}
	return raftiface.MessageOther
}
