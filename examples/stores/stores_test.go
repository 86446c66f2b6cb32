// Package stores shows how to test stores on disks that lose power.
package stores

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/raftcheck/raftcheck/adapters/hashicorpraft"
	"github.com/raftcheck/raftcheck/suites/storage"
)

// FileSnapshotStore ignores unreadable snapshots, so it would fail the scenario that injects read errors.
func TestBoltDB(t *testing.T) { hashicorpraft.TestStores(t, open, storage.Skip("ReadErrors")) }

func open(dir string) (s hashicorpraft.Stores, err error) {
	db, err := openBoltDB(dir)
	if err != nil {
		return s, err
	}
	snapshots, err := raft.NewFileSnapshotStore(dir, 1, io.Discard)
	return hashicorpraft.Stores{Log: db, Stable: db, Snapshots: snapshots, Close: db.Close}, err
}

// openBoltDB creates the database under another name first. If the power fails while bbolt creates a file, it
// cannot open this file again.
func openBoltDB(dir string) (*raftboltdb.BoltStore, error) {
	path, created := filepath.Join(dir, "raft.db"), filepath.Join(dir, "new.db")
	if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
		_ = os.Remove(created)
		db, err := raftboltdb.NewBoltStore(created)
		if err != nil {
			return nil, err
		}
		if err := errors.Join(db.Close(), os.Rename(created, path), syncDir(dir)); err != nil {
			return nil, err
		}
	}
	return raftboltdb.NewBoltStore(path)
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
