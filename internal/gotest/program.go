package gotest

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/raftcheck/raftcheck/internal/driver"
	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
	"github.com/raftcheck/raftcheck/internal/machine"
	"github.com/raftcheck/raftcheck/internal/programs"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/terminal"
	"github.com/raftcheck/raftcheck/internal/worker"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

// callVar tells the process of the clients which call of build it serves. A test may have several.
const callVar = "RAFTCHECK_PROGRAM"

var calls = struct {
	sync.Mutex
	of map[*testing.T]int
}{of: map[*testing.T]int{}}

// nextCall returns a name for a call of build, which is the same in each process.
func nextCall(t *testing.T) string {
	calls.Lock()
	defer calls.Unlock()
	calls.of[t]++
	return fmt.Sprint(t.Name(), " ", calls.of[t])
}

// idle is the session in the process of the clients while its test is on the way to the right call.
type idle struct{}

func (idle) Run(*testing.T, scenario.Suite) {}
func (idle) End(*testing.T)                 {}

// RunProgram tests a whole program with one suite, which is a subtest.
func RunProgram(t *testing.T, p programiface.Program, suite scenario.Suite) {
	t.Helper()
	if err := p.Validate(); err != nil {
		t.Fatal(err)
	}
	adjust := func(plan *driver.Plan) { plan.Remedy = "" }
	Test{Subject: scenario.Program(build(t, p, machine.HasRaceDetector())), adjust: adjust}.RunSuites(t, suite)
}

// ExpectFailure runs a scenario of a program with up to a number of seeds, and fails t unless a run violates the
// property. Runs that fail in another way are only logged.
func ExpectFailure(t *testing.T, p programiface.Program, suite scenario.Suite, name, property string, seeds int) {
	t.Helper()
	sc, unknown := suite.Find(strings.TrimPrefix(name, suite.Name+"/"), "")
	if err := errors.Join(p.Validate(), unknown, flags.Validate(prefix), checkVendor()); err != nil {
		t.Fatal(err)
	}
	want := rules.Property(property)
	if want.Class() == "" {
		t.Fatalf("want a property as failures print it, such as %q; got %q", rules.Linearizability, want)
	}

	p.Known = nil // They would decide which of several violations a run reports.
	subject := scenario.Program(build(t, p, machine.HasRaceDetector()))
	if machine.IsSimulated() || worker.Assigned() != nil { // This process is on its way to another call in the test.
		return
	}
	isSelected := len(selectScenarios(t, suite.Name, []scenario.Scenario{sc})) > 0
	if !isSelected || flags.each > 0 || flags.Schedule != "" {
		t.Logf("not searching for a failure of %s, because the flags ask for other runs", name)
		return
	}
	if skipped := driver.Skipped(subject.Describe(), suite.Name, sc); skipped != nil {
		t.Fatal(skipped.Reason)
	}

	w := worker.New(t, subject, suite.Name, sc)
	options := flags.Options
	for _, rule := range rules.WatchRules() { // A history can break several, and a run reports only the first.
		if rule != want {
			options = options.Ignoring(rule)
		}
	}

	for i := 0; i < seeds && untilSignal.Err() == nil; i++ {
		run := w.Execute(options, flags.seed+uint64(i), false).Run
		if run.Failure == nil {
			t.Log(run)
			continue
		}
		t.Logf("seed %d: %s", run.Seed, terminal.Printable(run.Failure.String()))
		if run.Failure.Property == want && !run.Failure.External {
			return
		}
	}
	t.Errorf("want a violation of %s in %s within %d seeds from %d on, but no run showed one",
		want, w.Name(), seeds, flags.seed)
}

// build returns a program with its compiled parts. The driver builds them, and its workers find them. In the process
// of the clients, build does not return for their program, and adds no parts to another one.
func build(t *testing.T, p programiface.Program, race bool) programs.Setup {
	t.Helper()
	call := nextCall(t)
	if machine.IsSimulated() {
		if os.Getenv(callVar) == call {
			programs.ServeClients(p, protocol.Control)
		}
		return programs.Setup{Program: p}
	}
	if machine.Unsupported != nil {
		SkipWithoutLinux(t)
	}
	if err := disableTestCache(); err != nil {
		t.Fatal(err)
	}
	binaries, err := machine.Locate(p, race)
	if err == nil && worker.Assigned() == nil {
		stop := terminal.ShowProgress(os.Stdout, func() string { return "building " + p.Name })
		binaries, err = machine.Build(p, race, os.Stdout)
		stop()
	}
	if err != nil {
		t.Fatal(err)
	}
	args := append(WorkerArgs(t.Name()), "-test.v") // So client.log has the output of t.Log.
	flag.Visit(func(f *flag.Flag) {                 // The test may need the user's own flags to describe its program.
		if f.Name == "test.short" || !strings.HasPrefix(f.Name, "test.") && !strings.HasPrefix(f.Name, prefix) {
			args = append(args, fmt.Sprintf("-%s=%v", f.Name, f.Value))
		}
	})
	environ := append([]string{callVar + "=" + call}, os.Environ()...)
	return programs.Setup{Program: p, Binaries: binaries, ClientArgs: args, Environ: environ}
}
