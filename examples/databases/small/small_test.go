// Package small tests smaller stores. docs/findings.md says how they fail.
package small

import (
	"bytes"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/akrylysov/pogreb"
	"github.com/boltdb/bolt"
	"github.com/peterbourgon/diskv/v3"
	"github.com/syndtr/goleveldb/leveldb"
	"github.com/syndtr/goleveldb/leveldb/opt"
	"github.com/tidwall/buntdb"
	"github.com/tidwall/wal"

	"github.com/raftcheck/raftcheck/suites/storage"
)

func TestTidwallWAL(t *testing.T) {
	storage.TestLog(t, func(dir string) (storage.Log, error) {
		log, err := wal.Open(dir, &wal.Options{SegmentSize: 16 << 10})
		last := func() uint64 { index, _ := log.LastIndex(); return index }
		read := func(found func([]byte)) error {
			for i := range last() {
				record, err := log.Read(i + 1)
				if err != nil {
					return err
				}
				found(record)
			}
			return nil
		}
		add := func(record []byte) error { return log.Write(last()+1, record) }
		return storage.Log{Append: add, Read: read, Close: log.Close}, err
	})
}

func TestLevelDB(t *testing.T) {
	storage.TestKV(t, func(dir string) (storage.KV, error) {
		db, err := leveldb.OpenFile(dir, &opt.Options{WriteBuffer: 32 << 10})
		return storage.KV{
			Set:      func(key, value []byte) error { return db.Put(key, value, &opt.WriteOptions{Sync: true}) },
			Delete:   func(key []byte) error { return db.Delete(key, &opt.WriteOptions{Sync: true}) },
			Get:      func(key []byte) ([]byte, error) { return db.Get(key, nil) },
			NotFound: leveldb.ErrNotFound, Close: db.Close,
		}, err
	})
}

func TestPogreb(t *testing.T) {
	storage.TestKV(t, func(dir string) (storage.KV, error) {
		options := &pogreb.Options{BackgroundSyncInterval: -1, BackgroundCompactionInterval: time.Hour}
		db, err := pogreb.Open(dir, options)
		return storage.KV{Set: db.Put, Delete: db.Delete, Get: db.Get, Close: db.Close}, err
	})
}

func TestBuntDB(t *testing.T) {
	storage.TestKV(t, func(dir string) (storage.KV, error) {
		db, err := buntdb.Open(dir + "/kv.db")
		if err == nil {
			err = db.SetConfig(buntdb.Config{SyncPolicy: buntdb.Always, AutoShrinkPercentage: 100})
		}
		return storage.KV{
			Set: func(key, value []byte) error {
				return db.Update(func(tx *buntdb.Tx) error {
					_, _, err := tx.Set(string(key), string(value), nil)
					return err
				})
			},
			Delete: func(key []byte) error {
				return db.Update(func(tx *buntdb.Tx) error { _, err := tx.Delete(string(key)); return err })
			},
			Get: func(key []byte) ([]byte, error) {
				var value string
				err := db.View(func(tx *buntdb.Tx) (err error) { value, err = tx.Get(string(key)); return err })
				return []byte(value), err
			},
			NotFound: buntdb.ErrNotFound, Close: db.Close,
		}, err
	})
}

func TestDiskv(t *testing.T) {
	storage.TestKV(t, func(dir string) (storage.KV, error) {
		db := diskv.New(diskv.Options{BasePath: dir + "/keys", TempDir: dir + "/temp"})
		return storage.KV{
			Set: func(key, value []byte) error {
				return db.WriteStream(string(key), bytes.NewReader(value), true)
			},
			Delete:   func(key []byte) error { return db.Erase(string(key)) },
			Get:      func(key []byte) ([]byte, error) { return db.Read(string(key)) },
			NotFound: os.ErrNotExist, Close: func() error { return nil },
		}, nil
	})
}

func TestBolt(t *testing.T) {
	storage.TestKV(t, func(dir string) (storage.KV, error) {
		db, err := bolt.Open(dir+"/kv.db", 0o600, nil)
		if err != nil {
			return storage.KV{}, err
		}
		name := []byte("kv")
		create := func(tx *bolt.Tx) error { _, err := tx.CreateBucketIfNotExists(name); return err }
		if err := db.Update(create); err != nil {
			return storage.KV{}, errors.Join(err, db.Close())
		}
		return storage.KV{
			Set: func(key, value []byte) error {
				return db.Update(func(tx *bolt.Tx) error { return tx.Bucket(name).Put(key, value) })
			},
			Delete: func(key []byte) error {
				return db.Update(func(tx *bolt.Tx) error { return tx.Bucket(name).Delete(key) })
			},
			Get: func(key []byte) (value []byte, err error) {
				err = db.View(func(tx *bolt.Tx) error { value = bytes.Clone(tx.Bucket(name).Get(key)); return nil })
				return value, err
			},
			Close: db.Close,
		}, nil
	})
}
