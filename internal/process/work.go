package process

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// Work has the processor time of a process group. It is only known on Linux.
type Work struct {
	CanRun bool          // whether a process runs or waits for a processor
	Ran    time.Duration // processor time, with that of child processes that have ended
}

// tick is the unit of processor time in /proc.
const tick = 10 * time.Millisecond

// GroupWork returns the work of a command that is [InGroup], with its child processes. The
// command may be a script that waits for another command.
func GroupWork(c *exec.Cmd) (w Work) {
	for _, s := range readStats() {
		if s.group == c.Process.Pid {
			w.CanRun = w.CanRun || s.CanRun
			w.Ran += s.Ran
		}
	}
	return w
}

// TreeCPU returns the CPU time that a process and all its descendants have used. It is 0 except on Linux.
func TreeCPU(root int) (total time.Duration) {
	stats := readStats()
	for pid, s := range stats {
		// The table is not an atomic snapshot, so a reused PID could form a cycle.
		for depth := 0; pid != root && pid != 0 && depth < len(stats); depth++ {
			pid = stats[pid].parent
		}
		if pid == root {
			total += s.Ran
		}
	}
	return total
}

// A stat has some fields of /proc/PID/stat.
type stat struct {
	Work
	parent, group int
}

// readStats returns all processes by their PIDs.
func readStats() map[int]stat {
	stats := map[int]stat{}
	paths, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			continue // the process has ended
		}
		// The fields after the name start with the state. The name is in parentheses and may have
		// spaces.
		fields := strings.Fields(string(data[bytes.LastIndexByte(data, ')')+1:]))
		if len(fields) < 15 {
			continue
		}

		var s stat
		s.CanRun = fields[0] == "R" || fields[0] == "D"
		s.parent, _ = strconv.Atoi(fields[1])
		s.group, _ = strconv.Atoi(fields[2])
		for _, ticks := range fields[11:15] { // its own time, and that of ended child processes
			n, _ := strconv.Atoi(ticks)
			s.Ran += time.Duration(n) * tick
		}
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(path)))
		stats[pid] = s
	}
	return stats
}
