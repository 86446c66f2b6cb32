//go:build ignore

// Package machine is the machine of a program in a simulation. It is part of the program's standard library, and makes
// all its system calls:
//
//	calls.go    chooses what happens to a call, and has the calls about the machine
//	lacks.go    names the calls that fail because this package lacks them
//	sockets.go  TCP, UDP and Unix sockets, with streams.go, datagrams.go and options.go; the test has the network
//	files.go    real files in the machine's directory; the test repeats each change on a simulated disk
//	paths.go    what a program sees outside of this directory
//	unseen.go   changes of files through mapped memory and by C code
//
// One thread runs all goroutines, and this package pins the goroutine that calls it. So it needs no locks. It must not
// import package os.
package machine

import (
	"runtime"
	"syscall"
	"time"
	"unsafe"

	"raftcheck/protocol"
)

var inbox, outbox, environ protocol.Box

// machine is what the test has said about this machine.
var machine struct {
	number, count, pid int64
	hosts              []byte
}

// setCrashFD is behind debug.SetCrashOutput.
//
//go:linkname setCrashFD runtime.setCrashFD
func setCrashFD(fd uintptr) (previous uintptr)

// booted is when the monotonic clock showed one second.
var booted = time.Now()

func init() {
	for fd := protocol.Wake; fd <= protocol.Crash; fd++ {
		syscall.CloseOnExec(fd)
	}
	shared, err := syscall.Mmap(protocol.Shared, 0, protocol.SharedSize, syscall.PROT_READ|syscall.PROT_WRITE,
		syscall.MAP_SHARED|syscall.MAP_NORESERVE)
	if err != nil {
		panic("raftcheck: map the memory that the process shares with the test: " + err.Error())
	}
	inbox, outbox, environ = protocol.Boxes(shared)
	setCrashFD(protocol.Crash)
	root = realPath(protocol.Root)
	openControl()
	beginStep()
	confine()
	syscall.MachineCall, syscall.MachineGetenv = handle, getenv
	runtime.MachineWatchLoops(!isConfined())
	runtime.MachineBeforeC = beforeC
	go steps()
	runtime.Gosched() // lets steps wait
}

// isConfined reports whether the process has no machine. Its test only knows steps that are not interrupted.
func isConfined() bool { return machine.count == 0 }

// steps ends each step when the program is idle, and waits for the next one.
func steps() {
	for {
		next := runtime.MachineAwaitIdle()
		if runtime.MachineEndless != 0 {
			reportStacks()
			report(protocol.Record{Kind: protocol.Endless, A: int64(runtime.MachineEndless)})
		}
		runtime.MachinePin()
		reportLoops()
		handOver(protocol.Record{Kind: protocol.Idle, A: next})
		wantsStacks := beginStep()
		runtime.MachineUnpin()
		if wantsStacks {
			reportStacks()
		}
	}
}

// handOver adds a last record, and lets the test read the outbox.
func handOver(r protocol.Record) {
	outbox.Append(r)
	var b byte
	kernel(syscall.SYS_WRITE, protocol.Done, unsafe.Pointer(&b), 1)
}

// awaitTest returns the next byte of the test. The whole process waits meanwhile.
func awaitTest() (b byte) {
	for {
		n, err := kernel(syscall.SYS_READ, protocol.Wake, unsafe.Pointer(&b), 1)
		if n == 1 {
			outbox.Clear()
			return b
		}
		if err != syscall.EINTR {
			exit(0) // The test has ended.
		}
	}
}

// await interrupts the step with a record, and returns the answer of the test.
func await(r protocol.Record) byte {
	handOver(r)
	return awaitTest()
}

// beginStep waits for the test, and reads its records.
func beginStep() (wantsStacks bool) {
	awaitTest()
	for r := range inbox.All() {
		switch r.Kind {
		case protocol.Setup:
			machine.number, machine.count, machine.pid, machine.hosts = r.A, r.B, r.C, append([]byte(nil), r.Data...)
		case protocol.Step:
			runtime.MachineBeginStep(r.A, r.B)
		case protocol.Signal:
			deliver(syscall.Signal(r.A))
		case protocol.SetDisk:
			disk.syncTime, disk.isFull = time.Duration(r.A), r.B == 1
		case protocol.FailDisk:
			disk.failIn = r.A
		case protocol.Stall:
			setStalls(uint64(r.A), time.Duration(r.B), uint64(r.C))
		case protocol.AskStacks:
			wantsStacks = true
		default:
			receive(r)
		}
	}
	inbox.Clear()
	return wantsStacks
}

// report adds a record for the test.
func report(r protocol.Record) {
	if r.Kind == protocol.Data || r.Kind == protocol.Datagram || r.Kind == protocol.Dial {
		runtime.MachineSent()
	}
	if !outbox.Append(r) {
		panic("raftcheck: the program has written more than a gigabyte at one instant")
	}
	if r.Kind == protocol.Data || r.Kind == protocol.Datagram {
		runtime.MachineProgress()
	}
	if outbox.Size() > 32<<20 && !isConfined() {
		await(protocol.Record{Kind: protocol.Waiting})
	}
}

var reportedLimits = map[string]bool{}

// reportLimit says once that the program has reached a limit of the simulation.
func reportLimit(sentence string) {
	if !reportedLimits[sentence] {
		reportedLimits[sentence] = true
		report(protocol.Record{Kind: protocol.Limit, Data: []byte(sentence)})
	}
}

var reportedLoops int

func reportLoops() {
	for ; reportedLoops < len(runtime.MachineLoops) && runtime.MachineLoops[reportedLoops] != 0; reportedLoops++ {
		function := runtime.FuncForPC(runtime.MachineLoops[reportedLoops]).Name()
		reportLimit(function + " ran for seconds without waiting, " +
			"so raftcheck paused it. Such a run is slow, and may not repeat")
	}
}

func reportStacks() {
	stacks := make([]byte, 4<<20)
	stacks = stacks[:runtime.Stack(stacks, true)]
	runtime.MachinePin()
	report(protocol.Record{Kind: protocol.Stacks, Data: stacks})
	runtime.MachineUnpin()
}

// deliver gives a signal to the program. Without a handler, it has the same effect as on any Go program.
func deliver(signal syscall.Signal) {
	if runtime.MachineSignal(uint32(signal)) {
		return
	}
	switch signal {
	case syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM, syscall.SIGKILL:
		exit(128 + uintptr(signal))
	case syscall.SIGSTOP, syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU:
		reportLimit("the program sent itself a signal to stop, which had no effect: nothing could continue it")
	default: // The runtime ignores it, or crashes.
		pid, _ := kernel(syscall.SYS_GETPID)
		thread, _ := kernel(syscall.SYS_GETTID)
		kernel(syscall.SYS_TGKILL, pid, thread, uintptr(signal))
	}
}

func exit(status uintptr) { kernel(syscall.SYS_EXIT_GROUP, status) }

// setStalls delays goroutines before they lock a mutex. The seed chooses a quarter of the places in the code, so that
// the others overtake them.
func setStalls(oneIn uint64, longest time.Duration, seed uint64) {
	runtime.MachineBeforeLock = nil
	if oneIn == 0 {
		return
	}
	runtime.MachineBeforeLock = func(place uintptr) {
		if (uint64(place)^seed)*0x9e3779b97f4a7c15>>62 == 0 && runtime.MachineRand()%oneIn == 0 {
			report(protocol.Record{Kind: protocol.Stalled})
			time.Sleep(upTo(longest))
		}
	}
}

// upTo returns a random time from 1 ns to d.
func upTo(d time.Duration) time.Duration {
	return 1 + time.Duration(runtime.MachineRand()%uint64(max(d, 1)))
}

func getenv(key string) (value string, found bool) {
	for r := range environ.All() {
		if v := r.Data; len(v) > len(key) && v[len(key)] == '=' && string(v[:len(key)]) == key {
			return string(v[len(key)+1:]), true
		}
	}
	return "", false
}

func bit(b bool) int64 {
	if b {
		return 1
	}
	return 0
}
