//go:build linux && amd64

package supervisor

import (
	"debug/elf"
	"fmt"
	"os"
	"slices"
	"strings"
)

// The threads of a Go program only show its scheduler, so the stacks of its goroutines are read from its memory. A
// signal would make the runtime print them, but it would also end the process, and a run may go on after a stall.

// maxGoroutines limits the time that a dump takes.
const maxGoroutines = 100_000

// A goroutine is the beginning of runtime.g, which assembly code and cgo keep the same in all versions of Go.
type goroutine struct {
	stackLow, stackHigh uint64
	_                   [5]uint64

	// The other fields are a runtime.gobuf. sp is 0 while the goroutine runs.
	sp, pc uint64
	self   uint64 // the address of this goroutine
	_      [2]uint64
	// bp has the frame pointer in its first word since Go 1.25, and before that in its second.
	bp [2]uint64
}

// isParked reports whether the goroutine at an address has saved its registers.
func (g goroutine) isParked(addr uint64) bool { return g.self == addr && g.isOnStack(g.sp) }

func (g goroutine) isOnStack(addr uint64) bool { return g.stackLow <= addr && addr < g.stackHigh }

func (g goroutine) innermostFrame() frame {
	f := frame{pc: g.pc - 1, rsp: g.sp, rbp: g.bp[0]}
	if !g.isOnStack(f.rbp) {
		f.rbp = g.bp[1]
	}
	return f
}

// describeGoroutines returns the stack traces of the goroutines that wait in the thread's process, the oldest first.
// Equal traces appear once. The result is empty unless the executable has the symbols of Go's runtime.
func (t *thread) describeGoroutines() (text []byte) {
	list, exit, ok := t.findGoRuntime()
	if !ok {
		return nil
	}

	var traces []string
	counts := map[string]int{}
	slice := copyIn[iovec](t, list)
	for _, addr := range copyInSlice[uint64](t, slice.base, min(slice.len, maxGoroutines)) {
		g := copyIn[goroutine](t, addr)
		hasExited := exit.Value <= g.pc && g.pc < exit.Value+exit.Size
		if !g.isParked(addr) || hasExited {
			continue
		}
		trace := string(t.stackTraceFrom(g.innermostFrame()))
		if strings.Count(trace, "\n") <= 1 { // The runtime keeps an empty goroutine for calls from C.
			continue
		}
		if counts[trace] == 0 {
			traces = append(traces, trace)
		}
		counts[trace]++
	}

	for _, trace := range traces {
		text = fmt.Appendf(text, "%d × goroutine of process %d\n%s\n", counts[trace], t.pid, trace)
	}
	return text
}

// findGoRuntime returns the addresses in memory of the list of all goroutines, and of the function in which they end.
func (t *thread) findGoRuntime() (list uint64, exit elf.Symbol, ok bool) {
	file, err := elf.Open(procPath(t.tid, "exe"))
	if err != nil {
		return 0, exit, false
	}
	defer file.Close()
	symbols, _ := file.Symbols()
	named := func(name string) int {
		return slices.IndexFunc(symbols, func(s elf.Symbol) bool { return s.Name == name })
	}
	listAt, exitAt := named("runtime.allgs"), named("runtime.goexit1")

	path, _ := os.Readlink(procPath(t.tid, "exe"))
	modules := t.readModules()
	own := slices.IndexFunc(modules, func(m module) bool { return m.path == path })
	if min(listAt, exitAt, own) < 0 {
		return 0, exit, false
	}
	exit = symbols[exitAt]
	exit.Value += modules[own].bias
	return symbols[listAt].Value + modules[own].bias, exit, true
}
