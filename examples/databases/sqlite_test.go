package databases

import (
	"database/sql"
	"errors"
	"testing"

	_ "modernc.org/sqlite"

	"github.com/raftcheck/raftcheck/suites/storage"
)

func TestSQLite(t *testing.T)    { storage.TestKV(t, openSQLite("delete")) }
func TestSQLiteWAL(t *testing.T) { storage.TestKV(t, openSQLite("wal")) }

func openSQLite(journal string) func(dir string) (storage.KV, error) {
	options := "?_pragma=synchronous(extra)&_pragma=journal_mode(" + journal + ")&_pragma=wal_autocheckpoint(50)"
	if !*syncs {
		options += "&_pragma=synchronous(off)"
	}
	return func(dir string) (storage.KV, error) {
		db, err := sql.Open("sqlite", dir+"/kv.db"+options)
		if err != nil {
			return storage.KV{}, err
		}
		exec := func(query string, args ...any) error { _, err := db.Exec(query, args...); return err }
		if err := exec("create table if not exists kv (key blob primary key, value blob)"); err != nil {
			return storage.KV{}, errors.Join(err, db.Close())
		}
		return storage.KV{
			Set:    func(key, value []byte) error { return exec("replace into kv values (?, ?)", key, value) },
			Delete: func(key []byte) error { return deleted(db.Exec("delete from kv where key = ?", key)) },
			Get: func(key []byte) (value []byte, err error) {
				err = db.QueryRow("select value from kv where key = ?", key).Scan(&value)
				return value, err
			},
			NotFound: sql.ErrNoRows, Close: db.Close,
		}, nil
	}
}

// deleted returns an error if a statement has changed no row. Such a statement makes no sync, so it cannot repeat a
// deletion whose sync has failed.
func deleted(result sql.Result, err error) error {
	if err != nil {
		return err
	}
	if rows, err := result.RowsAffected(); err != nil || rows > 0 {
		return err
	}
	return errors.New("the key is already missing")
}
