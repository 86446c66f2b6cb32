package databases

import (
	"bytes"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/raftcheck/raftcheck/suites/storage"
)

func TestPebble(t *testing.T) { storage.TestKV(t, openPebble) }

func openPebble(dir string) (storage.KV, error) {
	db, err := pebble.Open(dir, &pebble.Options{MemTableSize: 64 << 10, CacheSize: 1 << 20})
	write := &pebble.WriteOptions{Sync: *syncs}
	return storage.KV{
		Set:    func(key, value []byte) error { return db.Set(key, value, write) },
		Delete: func(key []byte) error { return db.Delete(key, write) },
		Get: func(key []byte) ([]byte, error) {
			value, closer, err := db.Get(key)
			if err != nil {
				return nil, err
			}
			return bytes.Clone(value), closer.Close()
		},
		NotFound: pebble.ErrNotFound, Close: db.Close,
	}, err
}
