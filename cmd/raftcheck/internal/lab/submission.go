package lab

import (
	"context"
	"path/filepath"

	"github.com/raftcheck/raftcheck/adapters/lab/glue"
	"github.com/raftcheck/raftcheck/cmd/raftcheck/internal/lab/judge"
	"github.com/raftcheck/raftcheck/internal/goruntime"
	"github.com/raftcheck/raftcheck/internal/machine"
	"github.com/raftcheck/raftcheck/suites/kv"
)

// With -grade, the generated module is not a test but a program, which runs one replica, server or client. The test
// binary is then package judge.

// programDir returns the directory of the program of a submission. It is outside of the module, so the checkout cannot
// choose its files.
func (b *builder) programDir() string { return filepath.Join(b.temp.Dir, "programs") }

// buildSubmission compiles the program of a submission, and then the judge.
func (b *builder) buildSubmission(ctx context.Context) (output []byte, err error) {
	node, err := goruntime.Node(b.temp.Dir)
	if err != nil {
		return nil, err
	}
	overlay, err := node.WriteOverlay(b.writable)
	if err != nil {
		return nil, err
	}
	flags := []string{"-buildvcs=false", "-ldflags=-s -w", "-o"}
	// With -trimpath, the program does not depend on the name of the temporary directory.
	args := append(flags, b.programDir()+"/", "-trimpath", "-overlay="+overlay, "./"+testPackage, machine.Confiner)
	if output, err = outputOf(b.goCommandOf(ctx, node, "build", args...)); err != nil {
		return output, err
	}
	return outputOf(b.goCommand(ctx, "build", append(flags, b.binary(), "-overlay="+b.overlay, judge.Package)...))
}

// submission describes a checkout to the judge. The code says only whether it has snapshots, because it loses points
// without them.
func (b *builder) submission(c *checkout, hasSnapshots bool) judge.Submission {
	s := judge.Submission{
		Program: filepath.Join(b.programDir(), testPackage),
		Raft:    glue.Description{Name: c.raftDir(), ElectionsOnly: c.electionsOnly, Snapshots: hasSnapshots},
	}
	if c.tinyKV {
		s.Raft.Name, s.Raft.TrailingEntries = "TinyKV", tinyKVTrailingEntries
	}
	for _, found := range c.services {
		if found.problem == "" {
			s.Services = append(s.Services, judge.Service{
				Name: c.dir(found), Single: found.suite == kv.Single.Name, Controllers: found.controllers,
			})
		}
	}
	return s
}
