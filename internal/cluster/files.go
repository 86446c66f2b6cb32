package cluster

import (
	"math/rand/v2"
	"syscall"

	disks "github.com/raftcheck/raftcheck/internal/disk"
	"github.com/raftcheck/raftcheck/internal/disk/recorder"
)

// files are the files of a node. A sync counts as a save.
type files struct {
	*recorder.Disk
	rand *rand.Rand // decides what a power loss destroys
}

// mount returns the directory with the files of an instance that starts.
func (s *Sim) mount(in *instance) (dir string) {
	n := s.nodes[in.number]
	if n.files == nil {
		n.files = &files{recorder.NewDisk(disks.New()), rand.New(rand.NewPCG(s.config.Seed, uint64(in.number)))}
	}
	n.files.Fault = func(call recorder.Call) syscall.Errno {
		if call.Kind == disks.Sync {
			in.disk.beginSave()
		}
		return 0
	}
	n.files.Synced = func() { in.disk.Save(nil, nil) }
	return n.files.Mount()
}

// losePower destroys what an instance has not synced.
func (f *files) losePower(s *Sim, in *instance) {
	for _, loss := range f.PowerLoss(f.rand) {
		s.fault("server %d loses %s", in.number, loss)
	}
}
