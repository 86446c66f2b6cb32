package cluster

import (
	"math/rand/v2"
	"strings"
	"syscall"

	disks "github.com/raftcheck/raftcheck/storage"
)

// files are the files of a node. A sync counts as a save.
type files struct{ *disks.Disk }

// mount returns the directory with the files of an instance that starts.
func (s *Sim) mount(in *instance) (dir string) {
	n := s.nodes[in.number]
	if n.files == nil {
		n.files = &files{disks.NewDisk(rand.New(rand.NewPCG(s.config.Seed, uint64(in.number))))}
	}
	n.files.Fault = func(call string) syscall.Errno {
		if strings.HasPrefix(call, "the sync") {
			in.disk.beginSave()
		}
		return 0
	}
	n.files.Synced = func() { in.disk.Save(nil, nil) }
	return n.files.Mount()
}

// losePower destroys what an instance has not synced.
func (f *files) losePower(s *Sim, in *instance) {
	for _, loss := range f.PowerLoss() {
		s.fault("server %d loses %s", in.number, loss.Text)
	}
}
