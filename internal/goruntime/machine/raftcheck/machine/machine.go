//go:build ignore

// Package machine is the machine of a program in a simulation. It is part of the program's standard library, and makes
// all its system calls:
//
//	calls.go    chooses what happens to a call, and has the calls about the machine
//	lacks.go    names the calls that fail because this package lacks them
//	sockets.go  the calls about sockets
//	files.go    the calls about open files and mapped memory
//	paths.go    the calls that take paths, and what a program sees outside of the machine's directory
//
// Package raftcheck/devices has the sockets and the disk.
//
// One thread runs all goroutines, and this package pins the goroutine that calls it. So it needs no locks. It must not
// import package os.
package machine

import (
	"internal/stringslite"
	"runtime"
	"syscall"
	"time"
	_ "unsafe"

	"raftcheck/devices"
	"raftcheck/protocol"
)

var environ protocol.Box

// setCrashFD is behind debug.SetCrashOutput.
//
//go:linkname setCrashFD runtime.setCrashFD
func setCrashFD(fd uintptr) (previous uintptr)

// booted is when the monotonic clock showed one second.
var booted = time.Now()

func init() {
	var err error
	environ, err = devices.Start(devices.Process{
		Kernel: onDescriptor, Random: runtime.MachineRand, Wall: func() int64 { return time.Now().UnixNano() },
		Caller: caller, Sent: sent, ResolveSocket: resolveSocket,
	})
	if err != nil {
		panic("raftcheck: map the memory that the process shares with the test: " + err.Error())
	}
	setCrashFD(protocol.Crash)
	root = realPath(protocol.Root)
	openSocket(devices.NewControl(), false)
	beginStep()
	confine()
	syscall.MachineCall, syscall.MachineGetenv = handle, getenv
	runtime.MachineWatchLoops(devices.Machine.Count > 0)
	runtime.MachineBeforeC = beforeC
	go steps()
	runtime.Gosched() // lets steps wait
}

func sent(kind protocol.Kind) {
	if runtime.MachineSent(); kind != protocol.Dial {
		runtime.MachineProgress()
	}
}

// steps ends each step when the program is idle, and waits for the next one.
func steps() {
	for {
		next := runtime.MachineAwaitIdle()
		if runtime.MachineEndless != 0 {
			reportStacks()
			devices.Report(protocol.Record{Kind: protocol.Endless, A: int64(runtime.MachineEndless)})
		}
		runtime.MachinePin()
		reportLoops()
		devices.HandOver(protocol.Record{Kind: protocol.Idle, A: next})
		wantsStacks := beginStep()
		runtime.MachineUnpin()
		if wantsStacks {
			reportStacks()
		}
	}
}

// beginStep waits for the test, and reads its records.
func beginStep() (wantsStacks bool) {
	devices.BeginStep(func(r protocol.Record) {
		switch r.Kind {
		case protocol.Step:
			runtime.MachineBeginStep(r.A, r.B)
		case protocol.Signal:
			deliver(syscall.Signal(r.A))
		case protocol.Stall:
			setStalls(uint64(r.A), time.Duration(r.B), uint64(r.C))
		case protocol.AskStacks:
			wantsStacks = true
		}
	})
	return wantsStacks
}

var reportedLoops int

func reportLoops() {
	for ; reportedLoops < len(runtime.MachineLoops) && runtime.MachineLoops[reportedLoops] != 0; reportedLoops++ {
		function := runtime.FuncForPC(runtime.MachineLoops[reportedLoops]).Name()
		devices.ReportLack(protocol.Preempted, function+" ran for seconds without waiting, "+
			"so raftcheck paused it. Such a run is slow, and may not repeat")
	}
}

func reportStacks() {
	stacks := make([]byte, 4<<20)
	stacks = stacks[:runtime.Stack(stacks, true)]
	runtime.MachinePin()
	devices.Report(protocol.Record{Kind: protocol.Stacks, Data: stacks})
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
		devices.ReportLimit("the program sent itself a signal to stop, which had no effect: nothing could continue it")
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
			devices.Report(protocol.Record{Kind: protocol.Stalled})
			time.Sleep(devices.UpTo(longest))
		}
	}
}

func getenv(key string) (value string, found bool) {
	for r := range environ.All() {
		if v := r.Data; len(v) > len(key) && v[len(key)] == '=' && string(v[:len(key)]) == key {
			return string(v[len(key)+1:]), true
		}
	}
	return "", false
}

var placesOfC = map[uintptr]bool{}

// beforeC reports the first call of each C function, except for those that only manage memory.
func beforeC(place uintptr) {
	runtime.MachinePin()
	defer runtime.MachineUnpin()
	if placesOfC[place] {
		return
	}
	placesOfC[place] = true
	name := runtime.FuncForPC(place).Name()
	if _, function, ok := stringslite.Cut(name, "._Cfunc_"); ok {
		name = function
	}
	isAllocation := name == "calloc" || name == "realloc" || stringslite.HasSuffix(name, "._cgo_cmalloc")
	if !isAllocation && name != "free" {
		devices.ExpectUnseenWrites()
		devices.Report(protocol.Record{Kind: protocol.CallsC})
	}
}
