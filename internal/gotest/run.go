package gotest

import (
	"testing"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/program"
	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/worker"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A Test says what is tested.
type Test struct {
	// Implementation is the Raft, unless there is a Service or a Program.
	Implementation raftiface.Implementation
	// Service is for the suites for whole services.
	Service *raftiface.Service
	// Program is for the suite for whole programs.
	Program *raftiface.Program
	// IsStore says that the scenarios test a store. Implementation then has only a name and options.
	IsStore bool
	// Required fails a suite if the implementation lacks features for each of its scenarios.
	Required bool
	// ResultsOnly is [driver.Plan.ResultsOnly].
	ResultsOnly bool

	built *cluster.Program // the Program, after begin
}

// A session runs the suites of a test, one after the other.
type session interface {
	// Run runs a suite. Each scenario is a subtest of t, which runs the seeds that the flags select.
	Run(t *testing.T, suite scenario.Suite)
	// End prints what the suites have checked.
	End()
}

// begin returns the session for the role of this process. It ends t if the test or the flags are invalid.
func (test Test) begin(t *testing.T) session {
	t.Helper()
	validate := test.Implementation.Validate
	if test.Service != nil {
		test.Implementation, validate = test.Service.Implementation(), test.Service.Validate
	}
	if test.Program != nil {
		test.Implementation, validate = test.Program.Implementation(), test.Program.Validate
	}
	if test.IsStore {
		validate = test.Implementation.Options.Validate
	}
	if err := validate(); err != nil {
		t.Fatal(err)
	}
	assignment := worker.Assigned()
	if test.Program != nil {
		test.built = prepare(t, *test.Program, assignment != nil)
	}
	if program.IsSimulated() {
		return idle{}
	}
	if assignment != nil {
		return working{test, assignment}
	}
	return beginDriving(t, test)
}

// RunSuites runs a whole session. Each suite is a subtest.
func (test Test) RunSuites(t *testing.T, suites ...scenario.Suite) {
	t.Helper()
	s := test.begin(t)
	defer s.End()
	for _, suite := range suites {
		t.Run(suite.Name, func(t *testing.T) { s.Run(t, suite) })
	}
}

// Run runs a whole session with one suite. Its scenarios are subtests of t itself.
func (test Test) Run(t *testing.T, suite scenario.Suite) {
	t.Helper()
	s := test.begin(t)
	defer s.End()
	s.Run(t, suite)
}

// worker returns the worker for the subtest of a scenario.
func (test Test) worker(t *testing.T, suite string, sc scenario.Scenario) worker.Worker {
	c := worker.Case{Implementation: test.Implementation, Suite: suite, Scenario: sc}
	return worker.Worker{Case: c, Service: test.Service, Program: test.built, T: t}
}

// Run tests an implementation with one suite.
func Run(t *testing.T, impl raftiface.Implementation, suite scenario.Suite) {
	t.Helper()
	Test{Implementation: impl}.Run(t, suite)
}

// RunService tests a service with one suite for whole services.
func RunService(t *testing.T, service raftiface.Service, suite scenario.Suite) {
	t.Helper()
	Test{Service: &service}.Run(t, suite)
}

// RunSeed runs a scenario once. Unlike [Run], it ignores the flags, and it neither reports a failure nor fails the
// test.
func RunSeed(
	t *testing.T, impl raftiface.Implementation, suite string, sc scenario.Scenario, seed uint64,
) (results.Run, *rules.Result) {
	e := Test{Implementation: impl}.worker(t, suite, sc).Execute(worker.Options{}, seed, false)
	return e.Run, e.Result
}

// working is the session of a worker process. The driver has selected its subtests with -test.run.
type working struct {
	test       Test
	assignment *worker.Assignment
}

func (w working) Run(t *testing.T, suite scenario.Suite) {
	scenarios, err := suite.All(w.assignment.Schedule)
	if err != nil {
		t.Fatal(err)
	}
	for _, sc := range scenarios {
		t.Run(sc.Name, func(t *testing.T) { w.assignment.Do(w.test.worker(t, suite.Name, sc)) })
	}
}

func (working) End() {}
