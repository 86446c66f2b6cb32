//go:build linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"unsafe"

	"github.com/dgraph-io/badger/v4"
)

func init() { stores["badger"], stores["compaction"] = emptyFile, failedCompaction }

// emptyFile lets the kernel kill a process between the creation of a file and its first truncation.
func emptyFile(dir string) {
	const variable = "DAMAGE_DIR"
	open := func(dir string) error {
		_, err := badger.Open(badger.DefaultOptions(dir).WithSyncWrites(true).WithLogger(nil))
		return err
	}
	if victim := os.Getenv(variable); victim != "" {
		must(os.Remove(dir))
		var dies [4]uint64 // a struct sigaction with SIG_DFL
		_, _, _ = syscall.RawSyscall6(syscall.SYS_RT_SIGACTION,
			uintptr(syscall.SIGXFSZ), uintptr(unsafe.Pointer(&dies)), 0, 8, 0, 0)
		must(syscall.Setrlimit(syscall.RLIMIT_CORE, &syscall.Rlimit{}))
		must(syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: 4 << 20, Max: 4 << 20}))
		must(open(victim))
	}
	first := exec.Command(os.Args[0], "badger")
	first.Env = append(os.Environ(), variable+"="+dir)
	fmt.Println("the first process:", first.Run())
	fmt.Println("Open:", open(dir))
}

// failedCompaction takes the name of the next table, so that a compaction cannot create it.
func failedCompaction(dir string) {
	options := badger.DefaultOptions(dir).WithSyncWrites(true).WithLogger(nil).WithNumCompactors(0)
	for i := range 3 { // Each Close writes a table.
		db, err := badger.Open(options)
		must(err)
		must(db.Update(func(tx *badger.Txn) error { return tx.Set(fmt.Append(nil, "key", i), []byte("value")) }))
		must(db.Close())
	}
	db, err := badger.Open(options.WithCompactL0OnClose(true))
	must(err)
	obstacle := dir + "/000004.sst"
	must(os.Mkdir(obstacle, 0o700))
	fmt.Println("Close, with a compaction:", db.Close())
	must(os.Remove(obstacle))
	db, err = badger.Open(options)
	must(err)
	fmt.Println("Get:", db.View(func(tx *badger.Txn) error { _, err := tx.Get([]byte("key0")); return err }))
}
