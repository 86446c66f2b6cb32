package lab

import (
	"context"
	"fmt"
	"os/exec"
	"runtime/metrics"
	"slices"
	"time"
)

// bwrap starts a program without a network and other processes. It can read only the files of the system.
// See https://github.com/containers/bubblewrap.
var bwrap = []string{"bwrap", "--unshare-all", "--die-with-parent", "--new-session",
	"--dev", "/dev", "--proc", "/proc",
	"--ro-bind", "/usr", "/usr", "--ro-bind-try", "/lib", "/lib", "--ro-bind-try", "/lib64", "/lib64"}

// hasSandbox reports whether bwrap works here.
func hasSandbox() bool {
	return exec.Command(bwrap[0], slices.Concat(bwrap[1:], []string{"--", "/usr/bin/env", "true"})...).Run() == nil
}

// sandbox returns the beginning of a command line that runs a submission in a sandbox, or nil if that does not work
// here. The program can also read the files in dir, and write to one directory.
func sandbox(dir, writable string) []string {
	if !hasSandbox() {
		return nil
	}
	files := []string{"--ro-bind", dir, dir, "--bind", writable, writable, "--setenv", "TMPDIR", writable, "--"}
	return slices.Concat(bwrap, files)
}

// A limit is what each process may use for a submission. Processor time does not depend on the load of the machine.
type limit struct {
	memory    int           // in MiB
	processor time.Duration // 0 means no limit
}

var (
	// buildLimit is for each process of the compiler, and for the search for shared variables.
	buildLimit = limit{2048, 2 * time.Minute}
	// runLimit is above the memory at which a worker fails its run and ends itself.
	runLimit = limit{memory: 5120}
)

// command returns a command line that runs another one within the limit. Not every system enforces it.
func (l limit) command(words ...string) []string {
	script := fmt.Sprintf("ulimit -d %d 2>/dev/null; ", l.memory<<10)
	if l.processor > 0 {
		script += fmt.Sprintf("ulimit -t %d 2>/dev/null; ", int(l.processor.Seconds()))
	}
	return append([]string{"/bin/sh", "-c", script + `exec "$@"`, "sh"}, words...)
}

// call calls f in this process, and waits until it returns, ctx ends, or the limit is exceeded in memory or in real
// time. Nested types can make package go/types compute for years, and nothing can stop it. So after an error, f may run
// until the process ends.
func (l limit) call(ctx context.Context, f func()) error {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	late, look := time.After(l.processor), time.Tick(100*time.Millisecond)
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	for {
		select {
		case <-done:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-late:
			return fmt.Errorf("the check of its types takes longer than %v", l.processor)
		case <-look:
			if metrics.Read(heap); heap[0].Value.Uint64()>>20 > uint64(l.memory) {
				return fmt.Errorf("the check of its types needs more than %d MiB of memory", l.memory)
			}
		}
	}
}
