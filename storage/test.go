//go:build linux && (amd64 || arm64)

package storage

import (
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/disk"
	"github.com/raftcheck/raftcheck/internal/disk/recorder"
)

const (
	seeds = 12  // make more than 1,000 power losses
	steps = 200 // of each seed

	never = math.MaxInt
)

// Test calls a store at random, with power losses and other faults during the calls. After each restart, the
// store must have all that it had stored. The function open opens the store in a directory, which is empty
// at first.
//
// The flag -count of go test repeats the test with other seeds.
func Test(t *testing.T, open func(dir string) (Store, error)) {
	t.Helper()
	if !Prepare(t) {
		return
	}
	start, losses, first := time.Now(), 0, 1+seeds*repetition(t)
	for seed := range uint64(seeds) {
		r := newRun(first+seed, open)
		if r.fails(t) {
			t.Fatalf("%s\n    seed %d, after %d power losses without a failure", r.shrink(t).report(), first+seed, losses)
		}
		losses += r.powerLosses
	}
	t.Logf("passed %d power losses in %.1f seconds", losses, time.Since(start).Seconds())
}

// A step is a random call with a fault. The fault hits one of its system calls, or comes after them.
type step struct {
	seed   uint64
	fault  string
	spared []disk.Op // by the power loss
}

const (
	powerLoss  = "power loss"
	lateLoss   = "power loss after the call"
	kill       = "end of the process"
	failedCall = "I/O error"
	fullDisk   = "full disk"
	slowCall   = "hanging disk"
)

var faults = []string{powerLoss, powerLoss, powerLoss, powerLoss, lateLoss, kill, failedCall, fullDisk, slowCall, "", "", ""}

// A run consists of steps, and ends with the first failure.
type run struct {
	open          func(dir string) (Store, error)
	steps         []step
	disk          *recorder.Disk
	random        *rand.Rand // of the current step
	store         Store      // nil after a crash
	before, after State      // The store has one of them, or a part of the change.
	change        State

	failure     string
	damage      damage
	log         []string      // calls and faults since the latest start but one
	losses      [][]disk.Loss // by step
	interrupted bool          // The latest power loss was during Save.
	powerLosses int
	events      atomic.Int64 // for the watchdog

	step              step      // the current one
	calls             int       // its number of system calls
	at                int       // the first of them that the fault can hit
	kind              disk.Kind // If it is not 0, the fault hits only such calls.
	crashed, injected bool      // A call of the store may fail then.
	saves             bool      // Save is called.
}

func newRun(seed uint64, open func(dir string) (Store, error)) *run {
	r, random := &run{open: open}, rand.New(rand.NewPCG(seed, 0))
	for range steps {
		r.steps = append(r.steps, step{seed: random.Uint64(), fault: faults[random.IntN(len(faults))]})
	}
	return r
}

// fails runs the steps.
func (r *run) fails(t *testing.T) bool {
	r.disk = recorder.NewDisk()
	r.disk.Fault = r.inject
	defer r.disk.Close()
	returned := false
	progress := func() bubble.Progress { return bubble.Progress{Events: int(r.events.Load())} }
	outcome := bubble.Run(t, 1, bubble.Limits{Timeout: 10 * time.Second, Memory: 4000}, progress, func() {
		debug.SetPanicOnFault(true) // for stores that map a file that is too short
		for _, s := range r.steps {
			if r.failure == "" {
				r.do(s)
				bubble.CollectGarbage()
			}
		}
		r.close()
		time.Sleep(time.Minute) // Goroutines may end a little after Close, as those of goleveldb do.
		returned = true
	})
	why := strings.Join(outcome.Facts, "; ")
	switch {
	case outcome.Abandoned():
		r.failure = "the store does not return: " + why
		t.Fatal(r.report()) // It still runs, so others would not repeat.
	case !returned:
		r.failure = "the store does not return: it waits forever, " + why
	case outcome.Left > 0 && r.failure == "":
		r.failure = "goroutines still run after Close, " + why
	}
	return r.failure != ""
}

// inject is called before each system call. It makes the fault of the current step.
func (r *run) inject(op disk.Op) (err syscall.Errno) {
	r.events.Add(1)
	if r.calls++; r.crashed || r.calls < r.at || r.kind != 0 && op.Kind != r.kind {
		return 0
	}
	hit, call := r.injected, op.String()
	switch r.step.fault {
	case powerLoss, kill:
		r.crash(" before " + call)
		return 0
	case slowCall:
		r.at = never
		time.Sleep(time.Minute)
	case failedCall:
		r.at, r.injected, err = never, true, syscall.EIO
	case fullDisk:
		r.injected, err = true, syscall.ENOSPC
	default:
		return 0
	}
	if !hit {
		r.log = append(r.log, r.step.fault+" at "+call)
	}
	return err
}

func (r *run) crash(when string) {
	r.crashed = true
	if r.step.fault == kill {
		r.disk.Kill()
		r.log = append(r.log, kill+when)
		return
	}
	r.losses[len(r.losses)-1], r.interrupted = r.disk.PowerLoss(r.random, r.step.spared...), r.saves
	r.log = append(r.log, powerLoss+when)
	r.powerLosses++
}

// do opens the store if it is not open, and calls Save. A crash follows most faults.
func (r *run) do(s step) {
	random := rand.New(rand.NewPCG(s.seed, 0))
	r.step, r.random, r.losses = s, random, append(r.losses, nil)
	r.at, r.kind = 1+random.IntN(r.calls+2), []disk.Kind{0, disk.Sync}[random.IntN(2)]
	if s.fault == fullDisk {
		r.kind = disk.Write
	}
	r.calls, r.crashed, r.injected, r.saves = 0, false, false, false
	defer func() {
		panicked := recover()
		if panicked != nil {
			r.check("the store", fmt.Errorf("panic: %v", panicked))
		}
		if r.failure == "" && !r.crashed && (panicked != nil || s.fault != "" && s.fault != slowCall) {
			r.crash("")
		}
		if r.crashed {
			r.close()
		}
	}()
	if r.store == nil {
		r.log = append(r.log[max(0, slices.Index(r.log, "open")+1):], "open")
		store, err := r.open(r.disk.Mount())
		if err == nil {
			r.store = store
		}
		if !r.check("open", err) {
			return
		}
		found, err := store.Load()
		if !r.check("Load", err) {
			return
		}
		if r.before, r.damage, r.failure = compare(found, r.before, r.after); r.failure != "" {
			return
		}
	}
	if r.change.Snapshot.Index <= r.before.Snapshot.Index { // A snapshot has committed entries, so it does not change after a crash.
		r.change = r.before.next(random)
	}
	r.after = r.before.with(r.change)
	r.log = append(r.log, "Save "+r.change.String())
	r.saves = true
	err := r.store.Save(r.change)
	if err != nil && r.injected && !r.crashed {
		r.at = never // The disk has room again.
		r.log = append(r.log, "Save again, after the error "+err.Error())
		err = r.store.Save(r.change)
	}
	if r.check("Save", err) {
		r.before, r.saves = r.after, false
	}
}

// check reports whether a call of the store had success. An error without a fault is a failure.
func (r *run) check(what string, err error) (ok bool) {
	if err != nil && !r.crashed && !r.injected {
		r.failure = fmt.Sprintf("%s fails: %v", what, err)
	}
	return err == nil && !r.crashed
}

// close ends the goroutines of a store, also after a crash.
func (r *run) close() {
	if r.store != nil {
		defer func() { _ = recover() }() // a store may panic after a fault
		_ = r.store.Close()
		r.store = nil
	}
}

// shrink returns a run without the steps, faults and losses that the failure does not need.
func (r *run) shrink(t *testing.T) *run {
	try := func(steps ...[]step) bool {
		shorter := &run{open: r.open, steps: slices.Concat(steps...)}
		if !shorter.fails(t) {
			return false
		}
		r = shorter
		return true
	}
	for size := len(r.steps) / 2; size > 0; size /= 2 {
		for i := len(r.steps) - size; i >= 0; i -= size {
			if i+size <= len(r.steps) {
				try(r.steps[:i], r.steps[i+size:])
			}
		}
	}
	for i, s := range r.steps {
		if s.fault == "" || try(r.steps[:i], []step{{seed: s.seed}}, r.steps[i+1:]) {
			continue
		}
		if simple := (step{seed: s.seed, fault: lateLoss}); s.fault != lateLoss && try(r.steps[:i], []step{simple}, r.steps[i+1:]) {
			s = simple
		}
		for _, loss := range r.losses[min(i, len(r.losses)-1)] {
			with := s
			with.spared = append(slices.Clone(s.spared), loss.Op)
			if try(r.steps[:i], []step{with}, r.steps[i+1:]) {
				s = with
			}
		}
	}
	return r
}

var mounts = regexp.MustCompile(`/[^ ]*/raftcheck-disk-[0-9-]+/[0-9]+/?`)

// report describes the failure. The first line names the cause.
func (r *run) report() string {
	text := r.failure
	for _, losses := range slices.Backward(r.losses) {
		if len(losses) == 0 {
			continue
		}
		if loss := losses[0]; r.damage == removedEarly {
			text = fmt.Sprintf("%s\n    lost: %s", r.failure, loss)
		} else if r.interrupted && loss.Op.Kind == disk.Write && loss.Rule == disk.NeedsFileSync && r.damage != lost {
			text = fmt.Sprintf("open does not notice that a power loss interrupted Save: %s\n    lost: %s", r.failure, loss)
		} else {
			text = fmt.Sprintf("lost: %s\n    after this power loss, %s", loss, r.failure)
		}
		break
	}
	return mounts.ReplaceAllString(text+"\n        "+strings.Join(r.log, "\n        "), "")
}
