package driver

import (
	"cmp"
	"fmt"
	"time"

	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/worker"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A Plan says how each scenario runs.
type Plan struct {
	// First is the first seed, and Seeds their number. 0 seeds means the default of the scenario.
	First, Seeds uint64
	// IsSeedGiven means that the user has chosen First.
	IsSeedGiven bool
	// Each, if not 0, replaces the default seeds by those after them. It is the time for a scenario with one default
	// seed, and the others get more. See [Each].
	Each time.Duration
	// Options must be valid.
	worker.Options
	// Socket, if not "", is where the HTML report asks for changed runs. See [ServeVar].
	Socket string

	// Processes is the number of workers that share the seeds of a scenario. 0 means the result of the function
	// [Processes].
	Processes int
	// FailFast ends a scenario at its first failure.
	FailFast bool
	// IsSingleScenario means that the user waits for only one scenario. The searches that explain its failures then
	// take longer.
	IsSingleScenario bool
	// ResultsOnly turns off what only helps people who debug their Raft: the second run of a failure, the search for a
	// smaller scenario, and all conclusions from earlier failures.
	ResultsOnly bool
	// WithoutRules repeats each run that breaks a message rule without these rules. See [results.Run.WithoutRules].
	WithoutRules bool
	// KeepPassed also writes the files of a run that passes, if its scenario has only one seed.
	KeepPassed bool
	// Dir returns the absolute path of the directory for the files of runs. It is only called if there are files.
	Dir func() string
	// DeterminismAdvice, if not "", says what users can do if a run does not reproduce.
	DeterminismAdvice string
	// Suites has all suites for the implementation, including those that do not run. Known issues name their scenarios.
	Suites []scenario.Suite
	// Declare formats a known issue in the way that the user declares one. It is nil if the user cannot.
	Declare func(raftiface.KnownIssue) string
}

// isWhatIf reports whether the user changes runs. Then each run has all details and files, and runs only once.
func (p *Plan) isWhatIf() bool { return p.Change != "" || p.Socket != "" }

// untilOutOfTime is the number of seeds of a scenario that runs for as long as [Plan.Each] allows.
const untilOutOfTime = 0

// seeds returns the first seed of a scenario, and the number of its seeds or untilOutOfTime.
func (p *Plan) seeds(sc scenario.Scenario) (first, n uint64) {
	if sc.Seed != nil {
		return *sc.Seed, 1
	}
	n = cmp.Or(p.Seeds, uint64(max(1, sc.Seeds)))
	if p.Each > 0 {
		return p.First + n, untilOutOfTime
	}
	return p.First, n
}

// checkSeeds returns an error if the seeds of a scenario contradict the user's other flags.
func (p *Plan) checkSeeds(first, seeds uint64) error {
	if p.isWhatIf() && seeds != 1 {
		return ErrSeeds
	}
	asksForOthers := p.Seeds > seeds || p.IsSeedGiven && p.First != first
	if p.Schedule != "" && asksForOthers {
		return fmt.Errorf("the schedule %s runs once, with its own seed %d, but the flags ask for %d from seed %d on",
			p.Schedule, first, max(1, p.Seeds), p.First)
	}
	return nil
}
