package fields

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/raftcheck/raftcheck/raftiface"
)

// A field is a field of the messages in Figure 2.
type field int

const (
	term field = iota
	lastLogIndex
	lastLogTerm
	prevLogIndex
	prevLogTerm
	entries
	leaderCommit
	lastIncludedIndex
	lastIncludedTerm
	voteGranted
	success
	preVote
	entryTerm
	fieldCount
)

// spellings are the names of fields in lower case, without underscores and digits. The paper's name
// is the first.
var spellings = [fieldCount][]string{
	term:              {"term", "currentterm", "leaderterm", "candidateterm", "followerterm", "voterterm", "peerterm", "replyterm"},
	lastLogIndex:      {"lastlogindex", "lastindex"},
	lastLogTerm:       {"lastlogterm", "lastterm"},
	prevLogIndex:      {"prevlogindex", "prevlogentry", "previndex", "previouslogindex", "prev"},
	prevLogTerm:       {"prevlogterm", "prevterm", "previouslogterm"},
	entries:           {"entries", "logentries", "logs", "log", "entry"},
	leaderCommit:      {"leadercommit", "leadercommitindex", "leadercommitidx", "commitindex", "commit"},
	lastIncludedIndex: {"lastincludedindex", "lastincludedlogindex", "lastincludeindex", "lastincindex", "lastsnapshotindex", "lastsnapindex", "snapshotindex", "lastlogindex", "index"},
	lastIncludedTerm:  {"lastincludedterm", "lastincludedindexterm", "lastincludeterm", "lastincterm", "lastsnapshotterm", "lastsnapterm", "snapshotterm", "lastlogterm", "indexterm"},
	voteGranted:       {"votegranted", "granted", "voted", "grant", "votegrant", "votedgranted", "votedinfavour"},
	success:           {"success", "succ", "ok", "successful"},
	preVote:           {"prevote", "isprevote", "pre"},
	entryTerm:         {"logterm", "entryterm", "logentryterm", "commandterm"},
}

// normalize returns the letters of a name in lower case, to compare spellings.
func normalize(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, name)
}

// A layout describes which fields of a struct type are in Figure 2.
type layout struct {
	// index is the [reflect.StructField.Index] of each field, or nil. The field may be in an
	// embedded struct.
	index [fieldCount][]int
	// opaque means that a field with another name may contain entries.
	opaque bool
	// only is the index of the field if only one is an integer, without those called index. In an
	// entry of a log, this must be the term.
	only []int
}

var known sync.Map // of *layout, by type

func layoutOf(t reflect.Type) *layout {
	if f, ok := known.Load(t); ok {
		return f.(*layout)
	}
	spelt := map[string]reflect.StructField{}
	var numbers [][]int
	for _, field := range reflect.VisibleFields(t) {
		name := normalize(field.Name)
		spelt[name] = field
		if field.Type.Kind() == reflect.Int && !strings.Contains(name, "index") {
			numbers = append(numbers, field.Index)
		}
	}
	f, unmatched := &layout{}, maps.Clone(spelt)
	if len(numbers) == 1 {
		f.only = numbers[0]
	}
	match := func(name field, spelling string) {
		f.index[name] = spelt[spelling].Index
		delete(unmatched, spelling)
	}
	for name := range fieldCount {
		for _, spelling := range spellings[name] {
			if _, ok := spelt[spelling]; ok { // one field may have several of the names
				match(name, spelling)
				break
			}
		}
	}
	for name := range fieldCount {
		if f.index[name] == nil {
			if spelling, ok := misspelt(name, unmatched); ok {
				match(name, spelling)
			}
		}
	}
	for name, field := range unmatched {
		if f.index[entries] == nil && isLog(field.Type) {
			match(entries, name)
			continue
		}
		switch field.Type.Kind() {
		case reflect.Slice, reflect.Array, reflect.Map, reflect.Interface, reflect.Pointer:
			f.opaque = true
		}
	}
	known.Store(t, f)
	return f
}

// isLog reports whether a type is a slice of structs that have a term.
func isLog(t reflect.Type) bool {
	if t.Kind() != reflect.Slice {
		return false
	}
	element := t.Elem()
	if element.Kind() == reflect.Pointer {
		element = element.Elem()
	}
	return element.Kind() == reflect.Struct && slices.ContainsFunc(reflect.VisibleFields(element), func(field reflect.StructField) bool {
		name := normalize(field.Name)
		return slices.Contains(spellings[term], name) || slices.Contains(spellings[entryTerm], name)
	})
}

// senders begin the names of some fields, as in CandidateLastLogIndex.
var senders = []string{"candidate", "leader", "follower", "voter", "sender"}

// misspelt returns the unmatched field whose name differs from that of the paper by a
// typing error or two, such as PreLogIndex or Entires, or from another spelling by one. The name
// may begin with the sender. Short names are not compared.
func misspelt(name field, unmatched map[string]reflect.StructField) (spelling string, ok bool) {
	const shortest = 7
	for i, correct := range spellings[name] {
		most := 2
		if i > 0 {
			most = 1
		}
		for _, candidate := range slices.Sorted(maps.Keys(unmatched)) {
			sender, hasSender := strings.CutSuffix(candidate, correct)
			hasSender = hasSender && slices.Contains(senders, sender)
			if len(correct) >= shortest && len(candidate) >= shortest-1 && (distance(candidate, correct) <= most || hasSender) && canBe(name, unmatched[candidate].Type.Kind()) {
				return candidate, true
			}
		}
	}
	return "", false
}

// canBe reports whether a field with a name can be of a kind.
func canBe(name field, kind reflect.Kind) bool {
	switch name {
	case entries:
		return kind == reflect.Slice
	case voteGranted, success, preVote:
		return kind == reflect.Bool
	}
	return reflect.Int <= kind && kind <= reflect.Uint64
}

// distance returns how many letters must be inserted, deleted or replaced to turn one
// word into the other (Levenshtein).
func distance(a, b string) int {
	row := make([]int, len(b)+1) // distances between a[:i] and the prefixes of b
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			replaced := diagonal
			if a[i] != b[j] {
				replaced++
			}
			diagonal = row[j+1]
			row[j+1] = min(replaced, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}

// has reports whether there are fields of all names.
func (f *layout) has(names ...field) bool {
	for _, name := range names {
		if f.index[name] == nil {
			return false
		}
	}
	return true
}

// value returns the value of a field. ok is false if the struct does not have it.
func (f *layout) value(v reflect.Value, name field) (at reflect.Value, ok bool) {
	switch path := f.index[name]; len(path) {
	case 0:
		return at, false
	case 1:
		return v.Field(path[0]), true
	default:
		at, err := v.FieldByIndexErr(path)
		return at, err == nil
	}
}

// number returns the value of a field. ok is false if the struct does not have it, or if it is not a
// number.
func (f *layout) number(v reflect.Value, name field) (n int, ok bool) {
	at, ok := f.value(v, name)
	if !ok {
		return 0, false
	}
	switch {
	case at.CanInt():
		return int(at.Int()), true
	case at.CanUint():
		return int(at.Uint()), true
	}
	return 0, false
}

// entry returns an entry whose index and term are in two fields.
func (f *layout) entry(v reflect.Value, index, term field) (e raftiface.EntryID, ok bool) {
	i, known := f.number(v, index)
	t, also := f.number(v, term)
	return raftiface.EntryID{Index: i, Term: t}, known && also
}

// bool is number for a field that is a bool.
func (f *layout) bool(v reflect.Value, name field) (yes, ok bool) {
	at, ok := f.value(v, name)
	if !ok || at.Kind() != reflect.Bool {
		return false, false
	}
	return at.Bool(), true
}

// indirect follows pointers.
func indirect(v reflect.Value) reflect.Value {
	for v.Kind() == reflect.Pointer && !v.IsNil() {
		v = v.Elem()
	}
	return v
}

// structWith returns the struct that has a field: the message, or a struct in it. The result is
// invalid if there is no such struct.
func structWith(v reflect.Value, name field) reflect.Value {
	if v.Kind() != reflect.Struct {
		return reflect.Value{}
	}
	if layoutOf(v.Type()).has(name) {
		return v
	}
	for i := range v.NumField() {
		if part := indirect(v.Field(i)); part.Kind() == reflect.Struct && layoutOf(part.Type()).has(name) {
			return part
		}
	}
	return reflect.Value{}
}
