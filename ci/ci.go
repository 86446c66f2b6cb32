// Package ci is the gate for continuous integration. It runs the tests of packages that
// call suites.Run, with as many seeds as fit into a given time, on one machine or several.
// docs/ci.md describes the setup.
package ci

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/internal/cli"
	"github.com/raftcheck/raftcheck/internal/driver"
	"github.com/raftcheck/raftcheck/internal/process"
	"github.com/raftcheck/raftcheck/internal/report"
	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/terminal"
)

type options struct {
	packages []string
	seed     uint64
	seeds    uint64        // 0 means the default of each scenario
	time     time.Duration // 0 means only the given number of seeds
	shard    cli.Shard
	tests    string // a pattern for -run of go test
	race     bool
	dir      string // for results and reports
	keepsDir bool   // the user has named dir
	verbose  bool
}

const usage = "raftcheck ci [flags] [PACKAGE...]   (packages whose tests call suites.Run; default ./...)"

func parse(args []string, stdout io.Writer) (o options, err error) {
	flags := flag.NewFlagSet("ci", flag.ContinueOnError)
	cli.DefineBudget(flags, &o.time, &o.shard)
	flags.Uint64Var(&o.seed, "seed", 1, "first seed")
	flags.Uint64Var(&o.seeds, "seeds", 0, "run each scenario with `N` seeds")
	flags.StringVar(&o.tests, "tests", "", "run only the Go tests that match `PATTERN`, such as TestRaft/election")
	flags.BoolVar(&o.race, "race", false, "build with the race detector; a race is a failure")
	flags.StringVar(&o.dir, "o", "", "write results and reports to `DIR` (default: a new temporary directory)")
	flags.BoolVar(&o.verbose, "v", false, "print a line for each scenario")
	if o.packages, err = cli.Parse(flags, args, usage, stdout); err != nil {
		return o, err
	}
	if len(o.packages) == 0 {
		o.packages = []string{"./..."}
	}
	return o, cli.CheckBudget(o.time, o.seeds, o.shard)
}

// batch returns the seeds of this machine.
func (o *options) batch() results.Batch {
	// Only shards with the same name belong together.
	name := "raftcheck ci "
	if o.shard.Of > 0 && o.seeds > 0 {
		name += fmt.Sprintf("-seeds=%d ", o.seeds)
	}
	return o.shard.Batch(name+strings.Join(o.packages, " "), o.seed, o.seeds)
}

// Main is the command raftcheck ci. It returns the exit code: 0 if all scenarios passed, 1 if
// one failed, 2 if something could not be checked.
func Main(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	exit, err := run(ctx, args, stdout, stderr)
	return cli.Finish("ci", exit, err, stderr)
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) (exit int, err error) {
	o, err := parse(args, stdout)
	if err != nil {
		return 0, err
	}
	o.keepsDir = o.dir != ""
	dir, err := results.OpenDir(o.dir)
	if err != nil {
		return cli.NotChecked, fmt.Errorf("-o: %w", err)
	}
	defer dir.Close()
	o.dir = dir.Path
	if err := o.runAll(ctx, stderr); err != nil {
		return cli.NotChecked, err
	}
	r, err := results.Read(o.dir)
	if err != nil {
		return cli.NotChecked, err
	}
	page := ""
	if o.keepsDir || r.Verdict() != results.Passed {
		page = filepath.Join(o.dir, results.PageName)
	}
	exit, err = summarize(stdout, r, page, o.verbose)
	if exit == cli.Passed && err == nil && !o.keepsDir {
		os.RemoveAll(o.dir)
	}
	return exit, err
}

// announce prints what runs, and where its results are.
func (o *options) announce(stderr io.Writer, batch results.Batch) {
	only, removed := "", ""
	if o.tests != "" {
		only = ", only -tests " + o.tests
	}
	if !o.keepsDir {
		removed = " (removed after a pass, because -o is not set)"
	}
	fmt.Fprintf(stderr, "Running %v%s\nResults: %s%s\n", batch, only, o.dir, removed)
}

// runAll runs the default seeds of each scenario, and then more seeds if there is time left.
func (o *options) runAll(ctx context.Context, stderr io.Writer) error {
	temp, err := process.NewTemp("raftcheck-ci-")
	if err != nil {
		return err
	}
	defer temp.Remove()
	stopProgress, err := results.ShowProgress(o.dir, stderr)
	if err != nil {
		return err
	}
	defer stopProgress()
	batch := o.batch()
	tested, err := testedPackages(ctx, temp, o.packages, stderr)
	if err != nil {
		return err
	} else if tested != nil {
		o.packages = tested
	}
	if err := results.Append(o.dir, results.Line{Started: &batch}); err != nil {
		return err
	}
	began := time.Now()
	o.announce(stderr, batch)
	if err := o.goTest(ctx, temp, stderr, batch.First, batch.Count, 0); err != nil {
		return err
	}
	if o.time > 0 && ctx.Err() == nil {
		if err := o.fill(ctx, temp, stderr, batch.First, time.Since(began)); err != nil {
			return err
		}
	}
	if ctx.Err() != nil {
		fmt.Fprintf(stderr, "ci: interrupted (%v)\n", context.Cause(ctx))
		return nil // the results show that the batch has not finished
	}
	r, err := results.Read(o.dir)
	if err != nil {
		return err
	}
	var lines []results.Line
	if len(r.Problems) == 0 { // otherwise these explain why nothing ran
		for _, p := range idlePackages(tested, r, o.tests) {
			lines = append(lines, results.Line{Problem: &p})
		}
		if ran := uint64(r.Evidence().Seeds); lines == nil && ran < batch.Count && r.Verdict() != results.Failed {
			text := fmt.Sprintf("only %d of %d seeds ran", ran, batch.Count)
			lines = append(lines, results.Line{Problem: &results.Problem{Where: "-seeds", Text: text}})
		}
	}
	return results.Append(o.dir, append(lines, results.Line{Finished: &batch})...)
}

// fill runs more seeds in the remaining time, unless something has failed.
func (o *options) fill(
	ctx context.Context, temp process.Temp, stderr io.Writer, first uint64, spent time.Duration,
) error {
	r, err := results.Read(o.dir)
	if err != nil {
		return err
	}
	left := o.time - spent
	if left <= 0 {
		note := fmt.Sprintf("the default seeds took %v, longer than -for %v", spent.Round(time.Second), o.time)
		return results.Append(o.dir, results.Line{Note: note})
	}
	each := driver.Each(r, left)
	if each == 0 {
		return nil
	}
	terminal.Println(stderr, fmt.Sprintf("Passed so far. More seeds run for %v.", left.Round(time.Second)))
	return o.goTest(ctx, temp, stderr, first, 0, each)
}

// summarize prints the results and returns the exit code. It writes the report page if page is
// not empty.
func summarize(stdout io.Writer, r *results.Results, page string, verbose bool) (exit int, err error) {
	if verbose {
		var table strings.Builder
		r.WriteTable(&table)
		terminal.Println(stdout, table.String())
	}
	if page != "" {
		err = report.Write(page, r)
		if page = "Page with timelines: " + page; err != nil {
			page = ""
		}
	}
	unwritten := r.Print(stdout, page)
	return cli.Exit(r.Verdict()), errors.Join(err, unwritten, reportToGitHub(stdout, r))
}
