package payload

import (
	"encoding"
	"errors"
	"fmt"
	"reflect"
	"sync"
)

// A shape says how to copy values of a type.
type shape struct {
	// flat values contain no pointers except those of strings, and no hidden fields. So
	// an assignment copies them.
	flat      bool
	marshaler bool    // has the methods of encoding/gob or of package encoding
	fields    []field // the fields of a struct that are sent
}

type field struct {
	index int
	shape *shape
}

var shapes sync.Map // reflect.Type → *shape

func shapeOf(t reflect.Type) *shape {
	if s, ok := shapes.Load(t); ok {
		return s.(*shape)
	}
	return newShape(t)
}

func newShape(t reflect.Type) *shape {
	s := &shape{}
	switch t.Kind() {
	case reflect.Struct:
		s.flat = true
		for i := range t.NumField() {
			if !isSent(t.Field(i)) {
				s.flat = false
				continue
			}
			f := field{i, shapeOf(t.Field(i).Type)}
			s.fields = append(s.fields, f)
			s.flat = s.flat && f.shape.flat
		}
	case reflect.Array:
		s.flat = shapeOf(t.Elem()).flat
	default:
		s.flat = t.Kind() <= reflect.Complex128 || t.Kind() == reflect.String
	}
	p := reflect.PointerTo(t)
	s.marshaler = !s.flat &&
		(p.Implements(reflect.TypeFor[gobMarshaler]()) || p.Implements(reflect.TypeFor[binaryMarshaler]()))
	shapes.Store(t, s)
	return s
}

// isSent reports whether a field is sent, by the rules of encoding/gob.
func isSent(f reflect.StructField) bool {
	kind := IndirectType(f.Type).Kind()
	return f.IsExported() && kind != reflect.Func && kind != reflect.Chan
}

type (
	gobMarshaler interface {
		GobEncode() ([]byte, error)
		GobDecode([]byte) error
	}
	binaryMarshaler interface {
		encoding.BinaryMarshaler
		encoding.BinaryUnmarshaler
	}
)

// marshal returns the bytes of a value whose type is a marshaler.
func marshal(v reflect.Value) (b []byte, err error) {
	if !v.CanAddr() {
		addressable := reflect.New(v.Type()).Elem()
		addressable.Set(v)
		v = addressable
	}
	switch m := v.Addr().Interface().(type) {
	case gobMarshaler:
		b, err = m.GobEncode()
	case binaryMarshaler:
		b, err = m.MarshalBinary()
	}
	if err != nil {
		return nil, fmt.Errorf("%v: %w", v.Type(), err)
	}
	return b, nil
}

func unmarshal(to reflect.Value, b []byte) (err error) {
	switch m := to.Addr().Interface().(type) {
	case gobMarshaler:
		err = m.GobDecode(b)
	case binaryMarshaler:
		err = m.UnmarshalBinary(b)
	}
	if err != nil {
		return fmt.Errorf("%v: %w", to.Type(), err)
	}
	return nil
}

// copyValue copies a value that was measured. Fields that are not sent stay as they are.
func copyValue(to, from reflect.Value, s *shape) error {
	switch {
	case s.flat:
		to.Set(from)
		return nil
	case s.marshaler:
		b, err := marshal(from)
		if err != nil {
			return err
		}
		return unmarshal(to, b)
	}
	switch from.Kind() {
	case reflect.Struct:
		for _, f := range s.fields {
			if err := copyValue(to.Field(f.index), from.Field(f.index), f.shape); err != nil {
				return inField(from.Type(), f.index, err)
			}
		}
		return nil
	case reflect.Array:
		return copyElements(to, from)
	}
	if from.IsNil() {
		to.SetZero()
		return nil
	}
	switch from.Kind() {
	case reflect.Slice:
		to.Set(reflect.MakeSlice(from.Type(), from.Len(), from.Len()))
		return copyElements(to, from)
	case reflect.Map:
		return copyMap(to, from)
	}
	s = shapeOf(from.Elem().Type())
	if from.Kind() == reflect.Interface && s.flat { // nothing can change what an interface holds
		to.Set(from)
		return nil
	}
	copied := reflect.New(from.Elem().Type())
	if err := copyValue(copied.Elem(), from.Elem(), s); err != nil {
		return err
	}
	if from.Kind() == reflect.Interface {
		copied = copied.Elem()
	}
	to.Set(copied)
	return nil
}

// inField returns an error with the place of a field.
func inField(t reflect.Type, field int, err error) error {
	return fmt.Errorf("%v.%s: %w", t, t.Field(field).Name, err)
}

func copyMap(to, from reflect.Value) error {
	copied := reflect.MakeMapWithSize(from.Type(), from.Len())
	keys, values := shapeOf(from.Type().Key()), shapeOf(from.Type().Elem())
	for key, value := range from.Seq2() {
		k, v := reflect.New(key.Type()).Elem(), reflect.New(value.Type()).Elem()
		if err := errors.Join(copyValue(k, key, keys), copyValue(v, value, values)); err != nil {
			return err
		}
		copied.SetMapIndex(k, v)
	}
	to.Set(copied)
	return nil
}

func copyElements(to, from reflect.Value) error {
	s := shapeOf(from.Type().Elem())
	if s.flat {
		reflect.Copy(to, from)
		return nil
	}
	for i := range from.Len() {
		if err := copyValue(to.Index(i), from.Index(i), s); err != nil {
			return err
		}
	}
	return nil
}
