package gotest

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/program"
	"github.com/raftcheck/raftcheck/internal/terminal"
	"github.com/raftcheck/raftcheck/raftiface"
)

// prepare returns a program with its compiled parts. The driver builds them, and its workers find them. In the process
// of the program's clients, prepare does not return.
func prepare(t *testing.T, p raftiface.Program, isWorker bool) *cluster.Program {
	t.Helper()
	if program.IsSimulated() {
		program.ServeClients(p)
	}
	if program.Unsupported != nil {
		t.Skip(program.Unsupported)
	}
	binaries, err := program.Locate(p)
	if err == nil && !isWorker {
		stop := terminal.ShowProgress(os.Stdout, func() string { return "building " + p.Name })
		binaries, err = program.Build(p, os.Stdout)
		stop()
	}
	if err != nil {
		t.Fatal(err)
	}
	args := WorkerArgs(t.Name())
	flag.Visit(func(f *flag.Flag) { // The test may need the user's own flags to describe its program.
		if f.Name == "test.short" || !strings.HasPrefix(f.Name, "test.") && !strings.HasPrefix(f.Name, prefix) {
			args = append(args, fmt.Sprintf("-%s=%v", f.Name, f.Value))
		}
	})
	return &cluster.Program{Program: p, Binaries: binaries, ClientArgs: args, Environ: os.Environ()}
}

// nextDay returns the default of the flag for the date. A certificate that was made today is valid then.
func nextDay() string { return time.Now().UTC().AddDate(0, 0, 1).Format(time.DateOnly) }
