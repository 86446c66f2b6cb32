//go:build linux && amd64

package supervisor

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"slices"

	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/devices"
	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
)

// callsPerTick is about the number of syscalls that cost as much CPU time as a computation of one [tick].
const callsPerTick = 1000

// busiest is the process whose command line the test has got last, or nil.
var busiest *process

// reportBusiest tells the test which process to name if the machine uses too much CPU time.
func reportBusiest() {
	p := slices.MaxFunc(processes, func(a, b *process) int { return cmp.Compare(a.work, b.work) })
	if p == busiest {
		return
	}

	busiest = p
	args, _ := os.ReadFile(fmt.Sprint("/proc/", p.pid, "/cmdline"))
	line := bytes.TrimSpace(bytes.ReplaceAll(args, []byte{0}, []byte(" ")))
	devices.Report(protocol.Record{Kind: protocol.Busiest, Data: line})
}
