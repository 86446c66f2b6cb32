package fields

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/raftcheck/raftcheck/raftiface"
)

// ReadObject reads a datagram that is an object in JSON, decoded with numbers as [json.Number]. Its
// field "type" has the name of an RPC of the paper. The type of a reply also ends with reply,
// response, result or ack. The other fields have the names of the paper. A reply to AppendEntries or
// InstallSnapshot may have a field matchIndex: up to there, the log matches the leader's.
func ReadObject(body map[string]any) (m raftiface.Message, ok bool) {
	named := normalized(body)
	text, _ := named["type"].(string)
	kind := normalize(text)
	mentions := func(word string) bool { return strings.Contains(kind, word) }
	if !slices.ContainsFunc(rpcs, mentions) {
		return m, false
	}
	reply := slices.ContainsFunc(replies, func(end string) bool { return strings.HasSuffix(kind, end) })
	m, ok = byNames(kind, structOf(named), reply)
	if reply && (m.Yes || m.Kind == raftiface.MessageInstallSnapshotReply) {
		m.Match, _ = number(named, "matchindex", "match")
	}
	return m, ok
}

var (
	// rpcs are words in the types of messages that can be read.
	rpcs = []string{"vote", "append", "heartbeat", "install", "snapshot", "timeoutnow"}
	// replies are the last words in the types of replies.
	replies = []string{"reply", "response", "resp", "result", "ack"}
)

// normalized returns the fields of an object by their normalized names. If two names are equal then,
// it uses the last one in alphabetical order.
func normalized(body map[string]any) map[string]any {
	named := map[string]any{}
	for _, name := range slices.Sorted(maps.Keys(body)) {
		named[normalize(name)] = body[name]
	}
	return named
}

// number returns the first field that the object has, if it is a number.
func number(named map[string]any, names ...string) (n int, ok bool) {
	for _, name := range names {
		if v, there := named[name]; there {
			text, _ := v.(json.Number)
			n, err := text.Int64()
			return int(n), err == nil
		}
	}
	return 0, false
}

// An objectEntry is the part of a log entry that is read.
type objectEntry struct{ Term int }

// structOf returns a struct with the fields of an object that are in Figure 2.
func structOf(named map[string]any) any {
	var fields []reflect.StructField
	var values []reflect.Value
	for _, spellings := range spellings {
		for _, spelling := range spellings {
			v, there := named[spelling]
			if !there {
				continue
			}
			if known := valueOf(v); known.IsValid() {
				name := strings.ToUpper(spellings[0][:1]) + spellings[0][1:]
				fields = append(fields, reflect.StructField{Name: name, Type: known.Type()})
				values = append(values, known)
			}
			break
		}
	}
	s := reflect.New(reflect.StructOf(fields)).Elem()
	for i, v := range values {
		s.Field(i).Set(v)
	}
	return s.Interface()
}

// valueOf converts a value of JSON to the type of the field in a struct. The result is invalid for
// other types.
func valueOf(v any) reflect.Value {
	switch v := v.(type) {
	case json.Number:
		if n, err := v.Int64(); err == nil {
			return reflect.ValueOf(int(n))
		}
	case bool:
		return reflect.ValueOf(v)
	case []any:
		entries := []objectEntry{}
		for _, entry := range v {
			body, _ := entry.(map[string]any)
			n, ok := number(normalized(body), spellings[term]...)
			if !ok {
				return reflect.ValueOf([]any{entry})
			}
			entries = append(entries, objectEntry{n})
		}
		return reflect.ValueOf(entries)
	}
	return reflect.Value{}
}
