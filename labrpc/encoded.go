package labrpc

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"reflect"

	"github.com/raftcheck/raftcheck/internal/digest"
	"github.com/raftcheck/raftcheck/raftiface"
)

// Encoded is a message of a replica in another process, whose types the network's process does not have. The network
// does not copy the slices of an *Encoded, so they must not change.
type Encoded struct {
	// Data is the content in the format of encoding/gob, and Text the result of [Render].
	Data []byte
	Text string
	// Size, Raft, Unread, Guesses and FirstIndex are the fields of a trace.Message.
	Size       int
	Raft       *raftiface.Message
	Unread     string
	Guesses    []string
	FirstIndex int
}

// Encode returns a message with its data, its text and its size.
func Encode(content any) (Encoded, error) {
	own, err := newMessage(content)
	if err != nil {
		return Encoded{}, err
	}
	var data bytes.Buffer
	if err := gob.NewEncoder(&data).EncodeValue(own.value); err != nil {
		return Encoded{}, fmt.Errorf("%T: %w", content, err)
	}
	return Encoded{Data: data.Bytes(), Text: Render(own.value.Interface()), Size: own.size}, nil
}

// String returns the text.
func (e Encoded) String() string { return e.Text }

func (e Encoded) message() message {
	return message{reflect.ValueOf(e), &shape{flat: true}, digest.Hash(0).Bytes(e.Data), max(0, e.Size)}
}

// Handlers is a receiver for [Node.Serve] whose methods are functions, by names such as "Raft.RequestVote".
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
		m := method{}
		ok := false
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
