package node

import (
	"os/exec"
	"time"

	"github.com/raftcheck/raftcheck/internal/process"
)

// A silence measures how long a node has written nothing. It divides the time into slices. A
// slice does not count if the node was ready to run but got little CPU time, as on a
// busy machine.
type silence struct {
	run   *exec.Cmd
	slice time.Duration
	left  int           // slices until the limit
	ran   time.Duration // CPU time at the last check; negative before the first
}

// silenceSlices is the number of slices in [Command.Timeout].
const silenceSlices = 5

func (p *child) newSilence() *silence {
	return &silence{run: p.cmd.Cmd, slice: p.command.Timeout / silenceSlices, left: silenceSlices - 1, ran: -1}
}

// endSlice records that a slice has passed in silence, and reports whether the timeout is reached.
func (s *silence) endSlice() bool {
	before := s.ran
	work := process.GroupUsage(s.run)
	s.ran = work.CPU
	wasStarved := before >= 0 && work.IsRunnable && work.CPU-before <= s.slice/2
	if !wasStarved {
		s.left--
	}
	return s.left < 0
}
