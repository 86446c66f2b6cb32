package remote

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/raftcheck/raftcheck/internal/payload"
	"github.com/raftcheck/raftcheck/raftiface"
)

// appendFrame appends a frame with its length.
func appendFrame(data []byte, f *frame) []byte {
	c := codec{data: append(data, 0, 0, 0, 0)}
	c.frame(f)
	binary.LittleEndian.PutUint32(c.data[len(data):], uint32(len(c.data)-len(data)-lengthSize))
	return c.data
}

// lengthSize is the size of the length of a frame.
const lengthSize = 4

// mostElements is how many elements the lists of one step may have together. An element of one byte in a frame can take
// 16 bytes in memory.
const mostElements = 1 << 22

var (
	errIncomplete = errors.New("a frame is incomplete")
	errInvalid    = errors.New("a frame has an invalid number or length")
)

// cutFrame returns the first frame of some data, and the rest. The frame does not refer to the data. room is how
// many elements its lists may have. cutFrame subtracts their number.
func cutFrame(data []byte, room *int) (f frame, rest []byte, err error) {
	if len(data) < lengthSize || uint64(len(data)-lengthSize) < uint64(binary.LittleEndian.Uint32(data)) {
		return f, data, errIncomplete
	}
	end := lengthSize + int(binary.LittleEndian.Uint32(data))
	c := codec{data: data[lengthSize:end], reads: true, room: room}
	if c.frame(&f); c.isInvalid {
		return frame{}, data, errInvalid
	}
	return f, data[end:], nil
}

// A codec appends values to its data, or reads them from there. So one function describes the format of a type for both
// directions. Package encoding/gob would take an eighth of the time of a run, and is not made for hostile input.
type codec struct {
	data             []byte
	reads, isInvalid bool
	room             *int // see cutFrame
}

func (c *codec) frame(f *frame) {
	c.numbers((*int)(&f.Op), &f.ID, &f.Group, &f.Index, &f.Term, &f.MaxState)
	c.bytes(&f.Data, &f.Snapshot)
	c.flags(&f.OK, &f.Refused, &f.Wrong)
	c.texts(&f.Method, &f.Key, &f.Value, &f.Text)
	list(c, &f.Groups, func(group *int) { c.numbers(group) })
	c.textLists(&f.Calls, &f.Datagrams, &f.Hints)
	c.message(&f.Message)
	switch f.Op {
	case opApply:
		m := &f.Applied
		c.flags(&m.CommandValid, &m.SnapshotValid)
		c.numbers(&m.CommandIndex, &m.SnapshotIndex, &m.SnapshotTerm)
		c.bytes(&m.Snapshot)
	case opStall:
		id := int(f.Place.ID)
		c.numbers(&id)
		c.texts(&f.Place.Line, &f.Place.Function)
		f.Place.ID = uint64(id)
	}
}

func (c *codec) message(m *payload.Encoded) {
	isRead := m.Raft != nil
	c.flags(&isRead)
	c.bytes(&m.Data)
	c.numbers(&m.Size, &m.FirstIndex)
	c.texts(&m.Text, &m.Unread)
	c.textLists(&m.Guesses)
	if isRead && c.reads {
		m.Raft = new(raftiface.Message)
	}
	if r := m.Raft; isRead {
		c.numbers((*int)(&r.Kind), &r.Term, &r.Commit, &r.Match)
		c.numbers(&r.Last.Index, &r.Last.Term, &r.Prev.Index, &r.Prev.Term)
		c.flags(&r.Yes)
		list(c, &r.Entries, func(e *raftiface.EntryID) { c.numbers(&e.Index, &e.Term) })
	}
}

func (c *codec) numbers(all ...*int) {
	for _, n := range all {
		if !c.reads {
			c.data = binary.AppendVarint(c.data, int64(*n))
		} else if value, size := binary.Varint(c.data); size > 0 {
			*n, c.data = int(value), c.data[size:]
		} else {
			*n, c.data, c.isInvalid = 0, nil, true
		}
	}
}

func (c *codec) flags(all ...*bool) {
	for _, flag := range all {
		n := 0
		if *flag {
			n = 1
		}
		if c.numbers(&n); c.reads {
			*flag = n != 0
		}
	}
}

// length writes or reads the length of something whose elements take at least one byte.
func (c *codec) length(n int) int {
	if c.numbers(&n); c.reads && (n < 0 || n > len(c.data)) {
		n, c.data, c.isInvalid = 0, nil, true
	}
	return n
}

func (c *codec) bytes(all ...*[]byte) {
	for _, b := range all {
		if n := c.length(len(*b)); !c.reads {
			c.data = append(c.data, *b...)
		} else if n > 0 {
			*b, c.data = bytes.Clone(c.data[:n]), c.data[n:]
		}
	}
}

func (c *codec) texts(all ...*string) {
	for _, text := range all {
		if n := c.length(len(*text)); !c.reads {
			c.data = append(c.data, *text...)
		} else {
			*text, c.data = string(c.data[:n]), c.data[n:]
		}
	}
}

func (c *codec) textLists(all ...*[]string) {
	for _, texts := range all {
		list(c, texts, func(text *string) { c.texts(text) })
	}
}

func list[T any](c *codec, elements *[]T, each func(*T)) {
	if n := c.length(len(*elements)); c.reads && n > *c.room {
		c.data, c.isInvalid = nil, true
	} else if c.reads && n > 0 {
		*elements, *c.room = make([]T, n), *c.room-n
	}
	for i := range *elements {
		each(&(*elements)[i])
	}
}
