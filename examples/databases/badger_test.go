package databases

import (
	"strings"
	"testing"

	"github.com/dgraph-io/badger/v4"

	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/suites/storage"
)

// docs/findings.md has the bugs. A compaction loses data after an error of the disk.
func TestBadger(t *testing.T) {
	storage.TestKV(t, openBadger, storage.Skip("WriteErrors", "FullDisk"), storage.Known(raftiface.KnownIssue{
		Property: "Store Error", Pattern: "file does not exist for table",
		Reason: "Open removes old tables although the manifest without them is not durable",
	}, raftiface.KnownIssue{
		Property: "Store Error", Pattern: "manifest has checksum mismatch",
		Reason: "Open refuses a manifest whose last record is incomplete",
	}))
}

func openBadger(dir string) (storage.KV, error) {
	options := badger.DefaultOptions(dir).WithSyncWrites(*syncs).WithLoggingLevel(badger.WARNING).
		WithMemTableSize(128 << 10).WithValueThreshold(1 << 10).WithValueLogFileSize(1 << 20).
		WithBaseTableSize(64 << 10).WithBlockCacheSize(1 << 20).WithNumCompactors(2)
	db, err := badger.Open(options)
	// Open fails once for each empty file that a crash has left. See docs/findings.md.
	for tries := 0; err != nil && strings.Contains(err.Error(), "Create a new file") && tries < 5; tries++ {
		db, err = badger.Open(options)
	}
	return storage.KV{
		Set: func(key, value []byte) error {
			return db.Update(func(tx *badger.Txn) error { return tx.Set(key, value) })
		},
		Delete: func(key []byte) error { return db.Update(func(tx *badger.Txn) error { return tx.Delete(key) }) },
		Get: func(key []byte) ([]byte, error) {
			tx := db.NewTransaction(false)
			defer tx.Discard()
			item, err := tx.Get(key)
			if err != nil {
				return nil, err
			}
			return item.ValueCopy(nil)
		},
		NotFound: badger.ErrKeyNotFound, Close: db.Close,
	}, err
}
