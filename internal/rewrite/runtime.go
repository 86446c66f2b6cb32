package rewrite

import (
	"bytes"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

//go:embed runtime
var added embed.FS

// addedFiles are new files of the standard library, by their names in folder runtime.
var addedFiles = map[string]string{
	"seeded.go": "runtime/raftcheck_seeded.go",
	"loops.go":  "runtime/raftcheck_loops.go",
	"locks.go":  "runtime/raftcheck_locks.go",
	"sync.go":   "internal/sync/raftcheck.go",
	"os.go":     "os/raftcheck.go",
	"disk.go":   "syscall/raftcheck_linux.go",
}

// runtimeEdits replace text in the standard library. The functions that they call are in folder runtime.
var runtimeEdits = []struct{ file, old, new string }{
	// Random choices in a bubble depend only on a seed. The first is a select between cases that are ready.
	{"runtime/select.go", "cheaprandn(uint32(norder + 1))", "bubbleRand() % uint64(norder+1)"},
	// timers that fire at the same time; the runtime may add a timer again, at a moment that varies
	{"runtime/time.go", "t.rand = cheaprand()", "if t.rand == 0 {\nt.rand = uint32(bubbleRand())\n}"},
	// the order of a map
	{"runtime/rand.go", "func rand() uint64 {", "func rand() uint64 {\nif b := getg().bubble; b != nil {\nreturn randAt(b.now)\n}"},
	{"runtime/rand.go", "globalRand.state.Init(*seed)", "*seed = [32]byte{1}\nglobalRand.state.Init(*seed)"},
	// package variables such as rand.New(rand.NewSource(time.Now().UnixNano()))
	{"runtime/time.go", "\treturn time_now()\n", "\tif !initialized {\nreturn 946684800, 0, nanotime() // the time at which a bubble starts\n}\nreturn time_now()\n"},
	{"runtime/proc.go", "fn := main_main", "initialized = true\nfn := main_main"},
	// functions such as rand.Intn and os.CreateTemp
	{"math/rand/rand.go", "runtime_rand runtime.rand\n", "runtime_rand runtime.bubbleRand\n"},
	{"math/rand/v2/rand.go", "runtime_rand runtime.rand\n", "runtime_rand runtime.bubbleRand\n"},
	{"os/tempfile.go", "runtime_rand runtime.rand\n", "runtime_rand runtime.bubbleRand\n"},

	// The order of goroutines does not depend on the speed of the machine. Others, such as timers outside the
	// bubble, do not push one of the bubble out of its place, and the race detector does not change the order.
	{"runtime/proc.go", "if randomizeScheduler && next && randn(2) == 0 {", "if gp.bubble == nil {"},
	{"runtime/proc.go", "const randomizeScheduler = raceenabled", "const randomizeScheduler = false"},
	// no other goroutine runs during a short system call
	{"runtime/proc.go", "!sysretake && int64(pd.syscalltick) != syst {", "!sysretake && (thread.gp.bubble != nil || int64(pd.syscalltick) != syst) {"},
	// system calls on simulated disks, see package storage
	{"syscall/syscall_linux.go", "a3 uintptr) (r1, r2 uintptr, err Errno) {\n\truntime_entersyscall()\n", "a3 uintptr) (r1, r2 uintptr, err Errno) {\n" +
		"if r1, err, done := callDisk(trap, [6]uintptr{a1, a2, a3}); done {\nreturn r1, 0, err\n}\nruntime_entersyscall()\n"},
	{"syscall/syscall_linux.go", "a6 uintptr) (r1, r2 uintptr, err Errno) {\n\truntime_entersyscall()\n", "a6 uintptr) (r1, r2 uintptr, err Errno) {\n" +
		"if r1, err, done := callDisk(trap, [6]uintptr{a1, a2, a3, a4, a5, a6}); done {\nreturn r1, 0, err\n}\nruntime_entersyscall()\n"},

	// Each goroutine has some data of raftcheck. It inherits the number of its node.
	{"runtime/runtime2.go", "\tbubble  *synctestBubble\n", "\tbubble  *synctestBubble\ncalls goroutineCalls\n"},
	{"runtime/proc.go", "\t\tnewg.bubble = callergp.bubble\n", "\t\tnewg.bubble = callergp.bubble\nnewg.calls.node, newg.calls.step = callergp.calls.node, callergp.calls.step\n"},
	// so does the goroutine of time.AfterFunc
	{"runtime/time.go", "\tisFake bool ", "\tnode int\nisFake bool "},
	{"runtime/time.go", "\tif bubble := getg().bubble; bubble != nil {\n\t\tt.isFake = true\n", "\tif bubble := getg().bubble; bubble != nil {\nt.isFake, t.node = true, getg().calls.node\n"},
	{"runtime/time.go", "\t\tgp.bubble = bubble\n\t\tbubble.changegstatus(gp, _Gdead, _Grunning)\n", "\t\tgp.bubble, gp.calls.node = bubble, t.node\n\t\tbubble.changegstatus(gp, _Gdead, _Grunning)\n"},

	// Time passes in loops that do not wait.
	{"runtime/time.go", "\t\tsec = bubble.now / (", "\t\tcountCall()\nsec = bubble.now / ("},
	{"runtime/chan.go", "\tif !block && empty(c) {\n", "\tif !block && empty(c) {\ncountCall()\n"},
	{"runtime/select.go", "\tgp := getg()\n\tif debugSelect {\n", "\tgp := getg()\nif !block {\ncountCall()\n}\nif debugSelect {\n"},
	{"runtime/proc.go", "pd.schedwhen+forcePreemptNS <= now", "mustPreempt(pp, pd, now, &n)"},
	{"runtime/proc.go", "func gopreempt_m(gp *g) {\n", "func gopreempt_m(gp *g) {\npauseLoop(gp)\n"},

	// Time passes while a goroutine waits for a mutex.
	{"runtime/runtime2.go", "\twaitReasonSyncCondWait:          true,\n", "\twaitReasonSyncCondWait: true,\nwaitReasonSyncMutexLock: true,\nwaitReasonSyncRWMutexRLock: true,\nwaitReasonSyncRWMutexLock: true,\n"},
	{"runtime/sema.go", "skipframes, waitReasonSyncMutexLock)", "skipframes, lockReason(waitReasonSyncMutexLock))"},
	{"runtime/sema.go", "skipframes, waitReasonSyncRWMutexRLock)", "skipframes, lockReason(waitReasonSyncRWMutexRLock))"},
	{"runtime/sema.go", "skipframes, waitReasonSyncRWMutexLock)", "skipframes, lockReason(waitReasonSyncRWMutexLock))"},
	// a mutex is handed over after a millisecond of virtual time, not of real time
	{"runtime/sema.go", "func internal_sync_nanotime() int64 {\n", "func internal_sync_nanotime() int64 {\nif b := getg().bubble; b != nil {\nreturn b.now\n}\n"},
	{"runtime/synctest.go", "type synctestBubble struct {\n", "type synctestBubble struct {\nlocking func(at [4]uintptr, before int) int\n"},
	// the holder of a mutex
	{"internal/sync/mutex.go", "\tsema  uint32\n", "\tsema  uint32\nholder Holder\n"},
	{"internal/sync/mutex.go", "func (m *Mutex) Lock() {\n", "func (m *Mutex) Lock() {\nLocking(&m.holder)\ndefer Locked(&m.holder)\n"},
	{"internal/sync/mutex.go", "func (m *Mutex) TryLock() bool {\n", "func (m *Mutex) TryLock() (locked bool) {\ndefer LockedIf(&m.holder, &locked)\n"},
	{"sync/rwmutex.go", "\t\"internal/race\"\n", "\t\"internal/race\"\nisync \"internal/sync\"\n"},
	{"sync/rwmutex.go", "\treaderWait  atomic.Int32 // number of departing readers\n", "\treaderWait  atomic.Int32 // number of departing readers\nholder isync.Holder\n"},
	{"sync/rwmutex.go", "func (rw *RWMutex) Lock() {\n", "func (rw *RWMutex) Lock() {\nisync.Locking(&rw.holder)\ndefer isync.Locked(&rw.holder)\n"},
	{"sync/rwmutex.go", "func (rw *RWMutex) RLock() {\n", "func (rw *RWMutex) RLock() {\nisync.Locking(&rw.holder)\ndefer isync.Locked(&rw.holder)\n"},
	{"sync/rwmutex.go", "func (rw *RWMutex) TryLock() bool {\n", "func (rw *RWMutex) TryLock() (locked bool) {\ndefer isync.LockedIf(&rw.holder, &locked)\n"},
	{"sync/rwmutex.go", "func (rw *RWMutex) TryRLock() bool {\n", "func (rw *RWMutex) TryRLock() (locked bool) {\ndefer isync.LockedIf(&rw.holder, &locked)\n"},
	// a second Unlock panics; a fatal error would hide an earlier panic
	{"internal/sync/mutex.go", "\t\tfatal(\"sync: unlock", "\t\tatomic.AddInt32(&m.state, mutexLocked)\npanic(\"sync: unlock"},
	{"sync/rwmutex.go", "\t\tfatal(\"sync: RUnlock", "\t\trw.readerCount.Add(1)\npanic(\"sync: RUnlock"},
	{"sync/rwmutex.go", "\t\tfatal(\"sync: Unlock", "\t\trw.readerCount.Add(-rwmutexMaxReaders)\npanic(\"sync: Unlock"},

	// timers fire a little late
	{"runtime/time.go", "\tif when <= 0 {\n\t\tthrow(\"timer when must be positive\")\n\t}\n", "\tif when <= 0 {\nthrow(\"timer when must be positive\")\n}\nwhen = t.late(when, period)\n"},

	// what the program prints
	{"os/file.go", "func (f *File) Write(b []byte) (n int, err error) {\n", "func (f *File) Write(b []byte) (n int, err error) {\nf.print(b)\n"},
}

// fitting is a version of Go that the edits fit. It replaces versions with another runtime.
const fitting = "go1.27.5"

// A Toolchain is a version of Go whose standard library is partly replaced.
type Toolchain struct {
	Go    string            // the go command
	Env   []string          // variables that it needs
	Files map[string]string // replacements by the path of the originals
	Note  string            // why it is not the installed version, or ""

	flags string // GOFLAGS of the user
}

// Exact returns the current version of Go with a runtime in which a run in virtual time always repeats if
// it has the same seed. It writes files to dir. If the current version has another runtime, the go command
// downloads one that fits.
func Exact(dir string) (*Toolchain, error) {
	t, unfit := edit(dir)
	if unfit == nil {
		return t, nil
	}
	t, err := edit(dir, "GOTOOLCHAIN="+fitting, "GOROOT=")
	if err != nil {
		return nil, fmt.Errorf("%w\nraftcheck needs %s instead: %w", unfit, fitting, err)
	}
	t.Note = fmt.Sprintf("raftcheck compiles with %s, because it does not know the runtime of the installed version of Go", fitting)
	return t, nil
}

// edit makes the toolchain of the go command that runs with env.
func edit(dir string, env ...string) (*Toolchain, error) {
	command := exec.Command("go", "env", "-json", "GOROOT", "GOMODCACHE", "GOFLAGS")
	command.Env = append(os.Environ(), env...)
	out, err := command.Output()
	if err != nil {
		if failed := new(exec.ExitError); errors.As(err, &failed) {
			err = fmt.Errorf("%w: %s", err, bytes.TrimSpace(failed.Stderr))
		}
		return nil, fmt.Errorf("go env: %w", err)
	}
	var values struct{ GOROOT, GOMODCACHE, GOFLAGS string }
	if err := json.Unmarshal(out, &values); err != nil {
		return nil, fmt.Errorf("go env: %w", err)
	}
	t := &Toolchain{Go: "go", Files: map[string]string{}, flags: values.GOFLAGS}
	goroot, cache := values.GOROOT, values.GOMODCACHE
	if IsBelow(goroot, cache) { // the go command has downloaded this version, and does not replace files there
		link := filepath.Join(dir, filepath.Base(goroot))
		if err := os.Symlink(goroot, link); err != nil {
			return nil, err
		}
		goroot, t.Go = link, filepath.Join(link, "bin", "go")
		t.Env = []string{"GOROOT=" + link, "GOTOOLCHAIN=local", "PATH=" + filepath.Dir(t.Go) + string(filepath.ListSeparator) + os.Getenv("PATH")}
	}
	texts := map[string]string{}
	for name, file := range addedFiles {
		text, err := added.ReadFile("runtime/" + name)
		if err != nil {
			return nil, err
		}
		texts[file] = strings.TrimPrefix(string(text), "//go:build ignore\n")
	}
	inGo := func(file string) string { return filepath.Join(goroot, "src", filepath.FromSlash(file)) }
	for _, edit := range runtimeEdits {
		if texts[edit.file] == "" {
			text, err := os.ReadFile(inGo(edit.file))
			if err != nil {
				return nil, err
			}
			texts[edit.file] = string(text)
		}
		if n := strings.Count(texts[edit.file], edit.old); n != 1 {
			return nil, fmt.Errorf("raftcheck does not know the runtime of this version of Go: expected %q once in %s, found it %d times", edit.old, inGo(edit.file), n)
		}
		texts[edit.file] = strings.Replace(texts[edit.file], edit.old, edit.new, 1)
	}
	for file, text := range texts {
		to := filepath.Join(dir, strings.ReplaceAll(file, "/", "-"))
		if err := os.WriteFile(to, []byte(text), 0o666); err != nil {
			return nil, err
		}
		t.Files[inGo(file)] = to
	}
	return t, nil
}

// WriteOverlay writes a file to dir for the flag -overlay of the go command.
func (t *Toolchain) WriteOverlay(dir string) (path string, err error) {
	data, err := json.Marshal(map[string]any{"Replace": t.Files})
	if err != nil {
		return "", err
	}
	path = filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, data, 0o666)
}

// IsBelow reports whether a path is in a directory.
func IsBelow(path, dir string) bool {
	rel, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rel)
}
