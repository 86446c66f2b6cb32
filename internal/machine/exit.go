package machine

import (
	"fmt"
	"strings"
)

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
	// TooLarge means that it was killed because it took more than [MaxMemory].
	TooLarge bool
	// DiskFailed means that a fault has made a call of this process fail.
	DiskFailed bool
	// SyncFailed means that one of the failed syscalls was an fsync.
	SyncFailed bool
	// Err is an error of the simulation. The other fields are then empty.
	Err error
}

// IsForced reports whether the simulation or the host has ended the process, so that the run cannot go on.
func (e Exit) IsForced() bool {
	return e.Err != nil || e.Hung || e.Killed || e.TooLarge || e.Overloaded != "" || e.Sanitizer != ""
}

// resolveExit returns why the instance must end after a step, or nil if it goes on. exit describes the real process,
// and is nil if that is still alive.
func (in *instance) resolveExit(exit *Exit) *Exit {
	if exit != nil && in.process.isSupervisor {
		exit = in.exitOfSupervised(*exit)
	}

	switch {
	case in.exit.Endless:
		return &Exit{Hung: true, Endless: true, Crash: in.stacks}
	case exit != nil:
		return exit
	case in.stderr.reports.IsComplete():
		return &Exit{Sanitizer: in.stderr.reports.Report()}
	case in.hasEnded:
		return nil
	}
	return in.checkCPU()
}

// reportExit flushes the output and calls Events.Exited. After a simulation error, exit is ignored and may be nil.
func (in *instance) reportExit(exit *Exit) {
	in.print(append([]byte("\n"), in.process.output...))

	if in.exit.Err == nil {
		exit.DiskFailed = in.exit.DiskFailed
		exit.SyncFailed = in.exit.SyncFailed
		in.exit = *exit
	}
	if !in.hasEnded {
		final := in.exit
		in.runUnlocked(func() { in.events.Exited(final) })
	}
}

// moveGoroutineFirst returns the stacks of goroutines in an order that begins with one of them.
func moveGoroutineFirst(stacks string, goroutine int64) string {
	if at := strings.Index(stacks, fmt.Sprintf("\ngoroutine %d [", goroutine)); at >= 0 {
		return stacks[at+1:] + "\n" + stacks[:at]
	}
	return stacks
}
