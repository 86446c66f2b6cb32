// Package payload copies, measures and renders the values that replicas send over the simulated network.
//
// The network does not serialize messages, which would dominate the time of a run. It makes deep copies that follow
// the rules of encoding/gob (copy.go), and computes the hash and the size that an encoding would have (measure.go).
package payload

import (
	"bytes"
	"encoding/gob"
	"errors"
	"reflect"
	"sync"

	"github.com/raftcheck/raftcheck/internal/digest"
)

// A Payload is a copy of a value that a replica sent. Nothing changes it, and every
// receiver gets a copy of its own.
type Payload struct {
	value reflect.Value // not a pointer
	shape *shape
	Hash  digest.Hash // equal values have equal hashes, in every process
	Size  int         // bytes that a compact encoding would take
}

// New returns a copy of v, which may be a pointer. It returns an error if v is nil or cannot be sent.
func New(v any) (Payload, error) {
	if e, ok := v.(*Encoded); ok && e != nil {
		return e.payload(), nil
	}
	value := indirect(reflect.ValueOf(v))
	if !value.IsValid() {
		return Payload{}, errors.New("nil cannot be sent")
	}

	var m measure
	s := shapeOf(value.Type())
	if err := m.add(value, s); err != nil {
		return Payload{}, err
	}
	own := reflect.New(value.Type()).Elem()
	if err := copyValue(own, value, s); err != nil {
		return Payload{}, err
	}
	return Payload{value: own, shape: s, Hash: m.hash, Size: m.size}, nil
}

// Type returns the type of the value, which is never a pointer.
func (m Payload) Type() reflect.Type { return m.value.Type() }

// CopyTo copies the value to one of a type that [CheckConvertible] allows.
func (m Payload) CopyTo(to reflect.Value) error {
	if to.Type() != m.value.Type() {
		return convert(to, m.value)
	}
	return copyValue(to, m.value, m.shape)
}

// convert copies a value to one of another type by the rules of encoding/gob, which the labs' network uses. It copies
// fields with equal names, and ignores pointers and the sizes of numbers.
func convert(to, from reflect.Value) error {
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).EncodeValue(from); err != nil {
		return err
	}
	return gob.NewDecoder(&b).DecodeValue(to.Addr())
}

// conversions has the results of convertible by both types.
var conversions sync.Map

// CheckConvertible returns an error if no value of a type can be copied to another type.
func CheckConvertible(to, from reflect.Type) error {
	types := [2]reflect.Type{to, from}
	result, known := conversions.Load(types)
	if !known {
		result = convert(reflect.New(to).Elem(), reflect.New(from).Elem())
		conversions.Store(types, result)
	}
	err, _ := result.(error)
	return err
}

func indirect(v reflect.Value) reflect.Value {
	for v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	return v
}

// IndirectType returns the type behind any number of pointers.
func IndirectType(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}
