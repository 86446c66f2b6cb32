package labrpc

import (
	"fmt"
	"reflect"
)

// Handlers is a receiver for [Node.Serve] whose methods are functions, keyed by names such as "Raft.RequestVote".
type Handlers map[string]any

// HandlersOf returns the methods that [Node.Serve] finds in receivers.
func HandlersOf(receivers ...any) (Handlers, error) {
	methods, err := collectMethods(receivers)
	all := Handlers{}
	for name, m := range methods {
		all[name] = m.fn.Interface()
	}
	return all, err
}

func (h Handlers) methods() (map[string]method, error) {
	methods := map[string]method{}
	for name, handler := range h {
		fn := reflect.ValueOf(handler)
		var m method
		var ok bool
		if fn.Kind() == reflect.Func {
			m, ok = asMethod(fn)
		}
		if !ok {
			return nil, fmt.Errorf("labrpc: the handler of %s is a %T, want %s", name, handler, methodShape)
		}
		m.name = name
		methods[name] = m
	}
	return methods, nil
}
