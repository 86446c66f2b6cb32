package payload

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
	own, err := New(content)
	if err != nil {
		return Encoded{}, err
	}
	var data bytes.Buffer
	if err := gob.NewEncoder(&data).EncodeValue(own.value); err != nil {
		return Encoded{}, fmt.Errorf("%T: %w", content, err)
	}
	return Encoded{Data: data.Bytes(), Text: Render(own.value.Interface()), Size: own.Size}, nil
}

// String returns the text.
func (e Encoded) String() string { return e.Text }

func (e Encoded) payload() Payload {
	return Payload{reflect.ValueOf(e), &shape{flat: true}, digest.Hash(0).Bytes(e.Data), max(0, e.Size)}
}
