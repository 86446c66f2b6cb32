package machine

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/internal/disk"
	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
	"github.com/raftcheck/raftcheck/labrpc"
)

// latency is how long a process takes to wake up for a packet or a timer. It handles all that arrives meanwhile in the
// same step.
const latency = 50 * time.Microsecond

// An Exit describes a process that has ended by itself.
type Exit struct {
	// Status is the exit status, or 128 and the number of a signal.
	Status int
	// Crash has the report of a panic, a fatal error or a fatal signal, with the stacks. Otherwise it is "".
	Crash string
	// Place is the function that has crashed, in a program that has a supervisor.
	Place string
	// Sanitizer is the report of a sanitizer, or "". Such a report ends a process even if the sanitizer would go on.
	Sanitizer string
	// Overloaded is "" unless the run has reached a limit on CPU time. It then says which process has used that time.
	Overloaded string
	// Hung means that a step did not end in time. Crash then has the stacks.
	Hung bool
	// Endless means that it hung in a loop, or in a long computation. The first of the stacks has this code.
	Endless bool
	// Killed means that something outside of the test has killed the process, unless TooLarge is true.
	Killed bool
	// TooLarge means that it was killed because it took more than [MostMemory].
	TooLarge bool
	// DiskFailed means that a fault has made a call of this process fail, and SyncFailed that this was a sync.
	DiskFailed, SyncFailed bool
	// Err is an error of the simulation. The other fields are then empty.
	Err error
}

// IsForced reports whether the simulation or the host has ended the process, so that the run cannot go on.
func (e Exit) IsForced() bool {
	return e.Err != nil || e.Hung || e.Killed || e.TooLarge || e.Overloaded != "" || e.Sanitizer != ""
}

// An instance is a process on a machine. Its methods expect the mutex of the cluster to be held.
type instance struct {
	*Machine
	process *osProcess
	node    *labrpc.Node
	events  Events

	due         time.Duration // of the next step, or 0
	cancel      func() bool   // of the next step, or nil
	pausedUntil time.Duration
	pending     []protocol.Record // of the current step; the machine has not repeated them yet
	hasEnded    bool

	line       []byte // the output after the last newline
	stacks     string
	supervised *Exit            // of the program of a supervisor, or nil
	threads    map[int32]string // their names
	exit       Exit
	sockets    sockets
	openFiles  map[int64]*disk.File
	callers    map[int64]caller
	writes     int64   // number of records of this kind so far
	waiting    []write // the simulated disk has not got them yet

	stderr       *stderr
	cpu          cpuUsage
	wasPreempted bool // see [protocol.Preempted]

	mapped      map[int64]caller // the open files that memory can change
	hasCalledC  bool
	isAnnounced bool // Changing was called for the next change
}

func newInstance(m *Machine, p *osProcess, node *labrpc.Node, events Events) *instance {
	return &instance{
		Machine: m, process: p, node: node, events: events, sockets: sockets{ends: map[int64]*end{}},
		openFiles: map[int64]*disk.File{}, callers: map[int64]caller{}, mapped: map[int64]caller{},
		threads: map[int32]string{}, stderr: newStderr(), cpu: cpuUsage{burstBegan: m.cluster.net.Now()},
	}
}

// tell gives a record to the process, and wakes it.
func (in *instance) tell(r protocol.Record) {
	if !in.process.inbox.Append(r) {
		in.exit.Err = fmt.Errorf("machine %d has received more data than a process can take in one step", in.number)
	}
	in.wake()
}

func (in *instance) wake() { in.stepBy(in.cluster.net.Now() + latency) }

// stepBy makes sure that the next step is not later than a time, unless the process is paused.
func (in *instance) stepBy(at time.Duration) {
	if at = max(at, in.pausedUntil); in.due != 0 && in.due <= at {
		return
	}
	in.cancelStep()
	net := in.cluster.net
	in.due, in.cancel = at, net.AfterAs(uint64(in.number), at-net.Now(), func() {
		defer in.lock()()
		switch in.due, in.cancel = 0, nil; {
		case in.hasEnded:
		case net.Now() < in.pausedUntil:
			in.stepBy(in.pausedUntil)
		default:
			in.step()
		}
	})
}

func (in *instance) cancelStep() {
	if in.cancel != nil {
		in.cancel()
	}
	in.due, in.cancel = 0, nil
}

// step lets the process run until all its goroutines wait. Then it repeats what the process has done, in the same
// order. So a power loss between two records has the same effect as between the two system calls.
func (in *instance) step() {
	in.cancelStep()
	monotonic, wall := in.clock.read(in.cluster.net.Now())
	in.process.inbox.Append(protocol.Record{Kind: protocol.Step, A: monotonic, B: wall})
	var exit *Exit
	for goesOn := true; goesOn && exit == nil && !in.hasEnded && in.exit.Err == nil; {
		exit = in.process.run(in.cluster.config.Timeout)
		records := in.collect()
		goesOn = len(records) > 0 && records[len(records)-1].Kind.Interrupts()
		for in.pending = records; len(in.pending) > 0 && !in.hasEnded && in.exit.Err == nil; {
			in.repeat(in.pending[0])
		}
		in.process.records = records[:0]
	}
	if exit != nil && in.process.isSupervisor {
		exit = in.exitOfSupervised(*exit)
	}
	if in.exit.Endless {
		exit = &Exit{Hung: true, Endless: true, Crash: in.stacks}
	}
	if exit == nil && in.stderr.reports.IsComplete() {
		exit = &Exit{Sanitizer: in.stderr.reports.Report()}
	}
	if exit == nil && !in.hasEnded {
		exit = in.checkCPU()
	}
	if in.hasEnded || exit == nil && in.exit.Err == nil {
		return
	}
	if in.print(append([]byte("\n"), in.process.output...)); in.exit.Err == nil {
		exit.DiskFailed, exit.SyncFailed = in.exit.DiskFailed, in.exit.SyncFailed
		in.exit = *exit
	}
	if exit := in.exit; !in.hasEnded {
		in.outside(func() { in.events.Exited(exit) })
	}
}

// collect returns the records of a step. Data that follow each other on a connection become one packet.
func (in *instance) collect() []protocol.Record {
	records := in.process.records
	for r := range in.process.outbox.All() {
		last := len(records) - 1
		if r.Kind == protocol.Data && last >= 0 && records[last].Kind == r.Kind && records[last].A == r.A {
			records[last].Data = append(records[last].Data, r.Data...)
			continue
		}
		if r.Kind == protocol.Consumed && last >= 0 && records[last].Kind == protocol.Data {
			records = slices.Insert(records, last, r) // A read does not end the packet.
			continue
		}
		records = append(records, r)
	}
	return records
}

// outside calls a function of [Events].
func (in *instance) outside(f func()) {
	in.cluster.mu.Unlock()
	defer in.cluster.mu.Lock()
	f()
}

// repeat repeats the first of the pending records. If the process ends before, the record stays pending.
func (in *instance) repeat(r protocol.Record) {
	isSync := r.Kind == protocol.Sync || r.Kind == protocol.SyncAll
	if isSync {
		in.outside(in.events.Syncing)
	} else if isChange(r) || r.Kind == protocol.Changing {
		if !in.isAnnounced || r.Kind == protocol.Changing { // The announced call may have failed.
			in.outside(in.events.Changing)
		}
		in.isAnnounced = r.Kind == protocol.Changing
	}
	if in.hasEnded {
		return
	}
	in.pending = in.pending[1:]
	switch r.Kind {
	case protocol.Idle:
		in.announceWindows()
		if r.B == 0 {
			in.noteIdle()
		}
		if r.A != 0 {
			in.stepBy(max(in.clock.when(r.A), in.cluster.net.Now()) + latency)
		}
	case protocol.Print:
		in.print(r.Data)
	case protocol.Stacks:
		in.stacks = string(r.Data)
	case protocol.Endless:
		in.stacks, in.exit.Endless = withFirst(in.stacks, r.A), true
	case protocol.AskRoom:
		in.process.answer = in.hasRoom(r.A)
	case protocol.Limit:
		in.wasPreempted = in.wasPreempted || protocol.Harm(r.A) == protocol.Preempted
		sentence := in.describeLimit(string(r.Data))
		if protocol.Harm(r.A) == protocol.Probed {
			in.probes = append(in.probes, sentence)
		} else if _, isOld := in.cluster.limits[sentence]; !isOld {
			in.cluster.limits[sentence] = protocol.Harm(r.A)
		}
	case protocol.Exited, protocol.Thread, protocol.Calls, protocol.Stderr, protocol.Busiest,
		protocol.ScratchSynced, protocol.ScratchRemoved:
		in.repeatOfSupervisor(r)
	case protocol.Stalled:
		in.outside(in.events.Affected)
	case protocol.Data, protocol.Finish, protocol.Datagram, protocol.Listen, protocol.Dial, protocol.Close,
		protocol.Consumed, protocol.SetOptions:
		in.repeatOnNetwork(r)
	default:
		in.repeatOnDisk(r)
		if isSync {
			in.outside(in.events.Synced)
		} else if r.Kind == protocol.Failed || r.Kind == protocol.Write && in.syncTime > defaultSyncTime {
			in.outside(in.events.Affected)
		}
	}
}

// describeLimit also names the function, if a stack from a supervisor follows the sentence.
func (in *instance) describeLimit(sentence string) string {
	if text, frames, _ := strings.Cut(sentence, "\n\t"); frames != "" {
		sentence = strings.Join(append([]string{text}, placesOf("\t"+frames)...), ". It was in ")
	}
	if in.number == in.cluster.config.Servers {
		return "in the client: " + sentence
	}
	return sentence
}

// color matches a code for a terminal.
var color = regexp.MustCompile(`\x1b\[[\d;]*m`)

// print reports the complete lines of the output.
func (in *instance) print(data []byte) {
	in.line = append(in.line, data...)
	for {
		line, _, isComplete := bytes.Cut(in.line[:min(len(in.line), longestLine)], []byte("\n"))
		if isComplete {
			in.line = in.line[1:]
		} else if len(line) < longestLine {
			return
		}
		if in.line, line = in.line[len(line):], color.ReplaceAll(line, nil); len(line) > 0 {
			in.outside(func() { in.events.Printed(string(line)) })
		}
	}
}

// finishWrites repeats the pending changes of files, so that the simulated disk agrees with the directory. The process
// then has run to the end of its step, and all its packets of this step are lost.
func (in *instance) finishWrites() {
	for _, r := range in.pending {
		if in.exit.Err == nil { // The records after an error may name a file that the disk lacks.
			in.repeatOnDisk(r)
		}
	}
	in.pending = nil
}

// end ends the process.
func (in *instance) end() {
	in.passOnWrites(nil, in.writes)
	in.hasEnded, in.pending, in.Machine.instance = true, nil, nil
	in.cancelStep()
	in.process.close()
	in.findUnseenChanges()
	for _, e := range in.remoteEnds() {
		e.decoder.close()
	}
}
