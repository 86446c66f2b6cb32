package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"sync"
)

// A disk implements raftiface.Persister with one file, which each save replaces. That is simple, and fast enough
// while log and snapshot are small. The file has these parts:
//
//	checksum of the rest (4 bytes) | length of the state (8 bytes) | state | snapshot
type disk struct {
	path string

	mu              sync.Mutex
	state, snapshot []byte // as in the file
}

const (
	checksumSize = 4
	headerSize   = checksumSize + 8
)

// openDisk reads the file, or creates it.
func openDisk(path string) (*disk, error) {
	d := &disk{path: path}
	data, err := os.ReadFile(path)
	if err == nil {
		d.state, d.snapshot, err = decodeFile(data)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	// The previous process may have ended in the middle of a save. Then the file is readable, but a power loss
	// would bring back the older one. Raft must not rely on it before it is durable.
	return d, replaceFile(path, encodeFile(d.state, d.snapshot))
}

// Save returns when the state and the snapshot are durable. It ends the process after an error: Raft must not
// answer, and the content of a file is unknown after a failed sync.
func (d *disk) Save(state, snapshot []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := replaceFile(d.path, encodeFile(state, snapshot)); err != nil {
		log.Fatalf("cannot save: %v", err)
	}
	d.state, d.snapshot = bytes.Clone(state), bytes.Clone(snapshot)
}

func (d *disk) ReadRaftState() []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	return bytes.Clone(d.state)
}

func (d *disk) ReadSnapshot() []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	return bytes.Clone(d.snapshot)
}

func (d *disk) RaftStateSize() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.state)
}

func (d *disk) SnapshotSize() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.snapshot)
}

func encodeFile(state, snapshot []byte) []byte {
	data := make([]byte, checksumSize, headerSize+len(state)+len(snapshot))
	data = binary.BigEndian.AppendUint64(data, uint64(len(state)))
	data = append(append(data, state...), snapshot...)
	binary.BigEndian.PutUint32(data, crc32.ChecksumIEEE(data[checksumSize:]))
	return data
}

func decodeFile(data []byte) (state, snapshot []byte, err error) {
	if len(data) < headerSize {
		return nil, nil, fmt.Errorf("the file has %d bytes, want at least %d", len(data), headerSize)
	}
	if got, want := crc32.ChecksumIEEE(data[checksumSize:]), binary.BigEndian.Uint32(data); got != want {
		return nil, nil, fmt.Errorf("the file is damaged: its checksum is %#x, want %#x", got, want)
	}
	length, body := binary.BigEndian.Uint64(data[checksumSize:]), data[headerSize:]
	if length > uint64(len(body)) {
		return nil, nil, fmt.Errorf("the file has %d bytes of data, want at least %d", len(body), length)
	}
	return body[:length], body[length:], nil
}

// replaceFile makes data the durable content of a file. After a power loss, the file has the old or the new content.
func replaceFile(path string, data []byte) error {
	temporary := path + ".new"
	f, err := os.Create(temporary)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err := errors.Join(err, syncAndClose(f)); err != nil {
		return err
	}
	if err := os.Rename(temporary, path); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return syncAndClose(dir) // The name is part of the directory.
}

func syncAndClose(f *os.File) error { return errors.Join(f.Sync(), f.Close()) }
