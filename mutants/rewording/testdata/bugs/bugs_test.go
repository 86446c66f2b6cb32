// Package bugs has the reference Raft with the bug that the variable BUG names.
package bugs

import (
	"bytes"
	"encoding/json"
	"log"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"github.com/raftcheck/raftcheck/examples/kv"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/suites"
)

var bug = os.Getenv("BUG")

// Raft has the name of the reference's type, because RPCs use it.
type Raft struct {
	*raft.Raft
	mu sync.Mutex
}

func (r *Raft) Start(command any) (index, term int, isLeader bool) {
	switch bug {
	case "panics", "panics, which is known":
		panic("oh dear")
	case "crashes":
		go func() { panic("oh dear") }()
	case "exits":
		log.Fatal("no way")
	case "is killed":
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	case "deadlocks":
		r.mu.Lock()
	case "leaks":
		go func() { <-make(chan int) }()
	case "refuses":
		return -1, -1, false
	}
	return r.Raft.Start(command)
}

type badDisk struct {
	raftiface.Persister
	snapshot []byte // of the last call
}

func (d *badDisk) Save(state, snapshot []byte) {
	isOld := bytes.Equal(snapshot, d.snapshot)
	if d.snapshot = snapshot; bug == "erases its snapshot" && isOld {
		snapshot = nil
	}
	if bug != "saves nothing" {
		d.Persister.Save(state, snapshot)
	}
}

func TestRaft(t *testing.T) {
	impl := raft.Implementation()
	impl.Make = func(env raftiface.Env) (raftiface.Raft, error) {
		env.Persister = &badDisk{Persister: env.Persister}
		r, err := raft.New(env)
		return &Raft{Raft: r}, err
	}
	if bug == "panics, which is known" {
		impl.Known = []raftiface.KnownIssue{{Property: "Panic", Quote: "^oh dear$", Reason: "it is sad", Rare: true}}
	}
	suites.Run(t, impl)
}

// A fileDisk keeps the state in a file. So only its syncs can reach a crash point.
type fileDisk struct {
	dir   string
	mu    sync.Mutex
	saved [2][]byte
}

func (d *fileDisk) Save(state, snapshot []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.saved = [2][]byte{state, snapshot}
	data, _ := json.Marshal(d.saved)
	next := filepath.Join(d.dir, "next")
	_ = os.WriteFile(next, data, 0o666) // only the disk of a server that has crashed returns errors
	syncFile(next)
	_ = os.Rename(next, filepath.Join(d.dir, "state"))
	syncFile(d.dir)
}

func syncFile(path string) {
	if f, err := os.Open(path); err == nil {
		_ = f.Sync()
		f.Close()
	}
}

func (d *fileDisk) read(i int) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.saved[i]
}

func (d *fileDisk) ReadRaftState() []byte { return d.read(0) }
func (d *fileDisk) ReadSnapshot() []byte  { return d.read(1) }
func (d *fileDisk) RaftStateSize() int    { return len(d.read(0)) }
func (d *fileDisk) SnapshotSize() int     { return len(d.read(1)) }

func TestFiles(t *testing.T) {
	service := kv.Service()
	start := service.Start
	service.Files = true
	service.Start = func(env raftiface.ServerEnv) (raftiface.Server, error) {
		disk := &fileDisk{dir: env.Dir}
		if data, err := os.ReadFile(filepath.Join(env.Dir, "state")); err == nil {
			if err := json.Unmarshal(data, &disk.saved); err != nil {
				return nil, err
			}
		}
		env.Persister = disk
		return start(env)
	}
	suites.RunService(t, service)
}
