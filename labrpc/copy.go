package labrpc

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/gob"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"reflect"
	"sync"

	"github.com/raftcheck/raftcheck/internal/digest"
)

// A message is a copy of a value that a replica sent. Nothing changes it, and every
// receiver gets a copy of its own.
type message struct {
	value reflect.Value // not a pointer
	shape *shape
	hash  digest.Hash // equal values have equal hashes, in every process
	size  int         // bytes that a compact encoding would take
}

func newMessage(v any) (message, error) {
	if e, ok := v.(*Encoded); ok && e != nil {
		return e.message(), nil
	}
	value := indirect(reflect.ValueOf(v))
	if !value.IsValid() {
		return message{}, errors.New("nil cannot be sent")
	}
	m, s := measure{}, shapeOf(value.Type())
	if err := m.add(value, s); err != nil {
		return message{}, err
	}
	own := reflect.New(value.Type()).Elem()
	if err := copyValue(own, value, s); err != nil {
		return message{}, err
	}
	return message{own, s, m.hash, m.size}, nil
}

// copyTo copies the value to one of a type that [convertible] allows.
func (m message) copyTo(to reflect.Value) error {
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

// convertible returns an error if no value of a type can be copied to another type.
func convertible(to, from reflect.Type) error {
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
	kind := indirectType(f.Type).Kind()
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

// maxDepth is how deep a message may be nested. A deeper one probably contains itself.
const maxDepth = 10_000

// tooDeepError reports a value that is nested more than maxDepth deep.
type tooDeepError struct{ t reflect.Type }

func (e tooDeepError) Error() string {
	return fmt.Sprintf("a %v is nested more than %d deep; does it contain itself?", e.t, maxDepth)
}

// A measure is the hash and the size of a value. They do not cover the names of types,
// so a type can move without another trace.
type measure struct {
	hash  digest.Hash
	size  int
	depth int
}

// varintSize returns how many bytes encoding/binary needs for x.
func varintSize(x uint64) int { return (bits.Len64(x|1) + 6) / 7 }

func (m *measure) number(x uint64) {
	m.hash = m.hash.Number(x)
	m.size += varintSize(x)
}

func (m *measure) bytes(b []byte) {
	m.hash = m.hash.Bytes(b)
	m.size += varintSize(uint64(len(b))) + len(b)
}

// unordered adds bytes, but the hash does not depend on their order. Many services take snapshots
// with encoding/gob, which writes maps in a random order.
func (m *measure) unordered(b []byte) {
	sum := uint64(0)
	for _, x := range b {
		sum += digest.Mix(uint64(x) + 1)
	}
	m.number(uint64(len(b)))
	m.hash = m.hash.Number(sum)
	m.size += len(b)
}

// add adds a value, or returns an error if it cannot be sent.
func (m *measure) add(v reflect.Value, s *shape) error {
	switch v.Kind() {
	case reflect.Bool:
		m.hash = m.hash.Bool(v.Bool())
		m.size++
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		x := v.Int()
		m.number(uint64(x<<1 ^ x>>63)) // small if x is near 0
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr:
		m.number(v.Uint())
	case reflect.Float32, reflect.Float64:
		m.number(math.Float64bits(v.Float()))
	case reflect.Complex64, reflect.Complex128:
		m.number(math.Float64bits(real(v.Complex())))
		m.number(math.Float64bits(imag(v.Complex())))
	case reflect.String:
		m.bytes([]byte(v.String()))
	default:
		return m.addComposite(v, s)
	}
	return nil
}

func (m *measure) addComposite(v reflect.Value, s *shape) error {
	if s.marshaler {
		b, err := marshal(v)
		m.bytes(b)
		return err
	}
	switch v.Kind() {
	case reflect.Struct:
		return m.addFields(v, s.fields)
	case reflect.Array:
		return m.addElements(v)
	case reflect.Slice, reflect.Map, reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			m.number(0)
			return nil
		}
		return m.addContent(v)
	}
	return fmt.Errorf("a %v cannot be sent", v.Type())
}

func (m *measure) addFields(v reflect.Value, fields []field) error {
	if len(fields) == 0 && v.NumField() > 0 {
		return fmt.Errorf("a %v cannot be sent: it has no exported fields (names that start with a capital letter)",
			v.Type())
	}
	for _, f := range fields {
		err := m.add(v.Field(f.index), f.shape)
		if _, ok := err.(tooDeepError); ok {
			return err
		}
		if err != nil {
			return inField(v.Type(), f.index, err)
		}
	}
	return nil
}

func (m *measure) addElements(v reflect.Value) error {
	s := shapeOf(v.Type().Elem())
	for i := range v.Len() {
		if err := m.add(v.Index(i), s); err != nil {
			return err
		}
	}
	return nil
}

// addContent adds the content of a slice, map, pointer or interface.
func (m *measure) addContent(v reflect.Value) error {
	m.depth++
	if m.depth > maxDepth {
		return tooDeepError{v.Type()}
	}
	defer func() { m.depth-- }()
	switch v.Kind() {
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			m.unordered(v.Bytes())
			return nil
		}
		m.number(uint64(v.Len()) + 1)
		return m.addElements(v)
	case reflect.Map:
		m.number(uint64(v.Len()) + 1)
		sum := uint64(0) // does not depend on the order
		keys, values := shapeOf(v.Type().Key()), shapeOf(v.Type().Elem())
		for key, value := range v.Seq2() {
			entry := measure{depth: m.depth}
			if err := cmp.Or(entry.add(key, keys), entry.add(value, values)); err != nil {
				return err
			}
			sum += uint64(entry.hash)
			m.size += entry.size
		}
		m.hash = m.hash.Number(sum)
		return nil
	}
	m.number(uint64(v.Elem().Kind()))
	return m.add(v.Elem(), shapeOf(v.Elem().Type()))
}
