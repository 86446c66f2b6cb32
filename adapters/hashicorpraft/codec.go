package hashicorpraft

import (
	"encoding/binary"
	"errors"

	"github.com/hashicorp/raft"
)

// The saved state consists of numbers and byte strings. Numbers are varints. A byte string is
// its length and its bytes.

func appendNumber(b []byte, x uint64) []byte { return binary.AppendUvarint(b, x) }

func appendString(b, s []byte) []byte { return append(binary.AppendUvarint(b, uint64(len(s))), s...) }

// errMalformed is the error for bytes that were not encoded by this package.
var errMalformed = errors.New("hashicorpraft: malformed bytes")

// decoder decodes numbers and byte strings. After an error it returns zeros and sets err.
type decoder struct {
	rest []byte
	err  error
}

func (d *decoder) number() uint64 {
	x, n := binary.Uvarint(d.rest)
	if n <= 0 {
		d.fail()
		return 0
	}
	d.rest = d.rest[n:]
	return x
}

// string returns a slice of the decoder's bytes, not a copy.
func (d *decoder) string() []byte {
	n := d.number()
	if n > uint64(len(d.rest)) {
		d.fail()
		return nil
	}
	s := d.rest[:n:n]
	d.rest = d.rest[n:]
	return s
}

// count decodes the number of the following elements. Each element has at least one byte.
func (d *decoder) count() int {
	n := d.number()
	if n > uint64(len(d.rest)) {
		d.fail()
		return 0
	}
	return int(n)
}

func (d *decoder) fail() { d.rest, d.err = nil, errMalformed }

// appendMeta encodes the metadata of a snapshot, which the library reads without opening the
// snapshot.
func appendMeta(b []byte, m *raft.SnapshotMeta) []byte {
	for _, x := range []uint64{uint64(m.Version), m.Index, m.Term, m.ConfigurationIndex, uint64(m.Size)} {
		b = appendNumber(b, x)
	}
	b = appendString(b, []byte(m.ID))
	return appendConfiguration(b, m.Configuration)
}

func (d *decoder) meta() *raft.SnapshotMeta {
	return &raft.SnapshotMeta{Version: raft.SnapshotVersion(d.number()), Index: d.number(), Term: d.number(),
		ConfigurationIndex: d.number(), Size: int64(d.number()), ID: string(d.string()),
		Configuration: d.configuration()}
}

func appendConfiguration(b []byte, c raft.Configuration) []byte {
	b = appendNumber(b, uint64(len(c.Servers)))
	for _, s := range c.Servers {
		b = appendNumber(b, uint64(s.Suffrage))
		b = appendString(b, []byte(s.ID))
		b = appendString(b, []byte(s.Address))
	}
	return b
}

func (d *decoder) configuration() (c raft.Configuration) {
	for range d.count() {
		c.Servers = append(c.Servers, raft.Server{
			Suffrage: raft.ServerSuffrage(d.number()), ID: raft.ServerID(d.string()),
			Address: raft.ServerAddress(d.string())})
	}
	return c
}
