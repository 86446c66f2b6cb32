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
	h := hintOf(text)
	if !h.known {
		return m, false
	}
	b := findBody(structOf(named))
	b.hasOuterPayload, b.depth = mayHideEntries(named), 1 // the struct lacks the fields with unknown names
	r := b.readDatagram(h.messageKind())
	return r.Message, r.ok
}

// mayHideEntries reports whether an object has no field for entries, but a list or an object with another name.
func mayHideEntries(named map[string]any) (may bool) {
	for name, v := range named {
		if slices.Contains(spellings[entries], name) {
			return false
		}
		list, _ := v.([]any)
		_, isObject := v.(map[string]any)
		may = may || len(list) > 0 || isObject
	}
	return may
}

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
type objectEntry struct {
	Term    int
	HasMore bool // a field beside the term and the index is not null
}

// structOf returns a struct with the fields of an object that are in Figure 2.
func structOf(named map[string]any) any {
	var fields []reflect.StructField
	var values []reflect.Value
	for name, spellings := range spellings {
		for _, spelling := range spellings {
			v, there := named[spelling]
			if !there {
				continue
			}
			_, isBool := v.(bool)
			if known := valueOf(v); known.IsValid() && (isBool || !slices.Contains(onlyBools, spelling)) {
				fields = append(fields, reflect.StructField{Name: paperNames[name], Type: known.Type()})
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
	case bool, string, map[string]any:
		return reflect.ValueOf(v)
	case []any:
		entries := []objectEntry{}
		for _, entry := range v {
			body, _ := entry.(map[string]any)
			n, ok := number(normalized(body), spellings[term]...)
			if !ok {
				return reflect.ValueOf([]any{entry})
			}
			entries = append(entries, objectEntry{n, hasMore(body)})
		}
		return reflect.ValueOf(entries)
	}
	return reflect.Value{}
}

// hasMore reports whether an entry has a value beside its term and its index.
func hasMore(entry map[string]any) bool {
	for name, v := range normalized(entry) {
		if v != nil && !slices.Contains(spellings[term], name) && !strings.Contains(name, "index") {
			return true
		}
	}
	return false
}
