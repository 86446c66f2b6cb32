package results

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/internal/process"
	"github.com/raftcheck/raftcheck/suites/rules"
)

// Results are the contents of one or more files.
type Results struct {
	// Runs are sorted by suite, scenario and seed. If the same run has several results, a
	// failure is kept.
	Runs     []Run
	Skipped  []Skipped
	Problems []Problem
	Notes    []string
	// Origins are the commands that created the files. They ran from Began to Ended.
	Origins      []Origin
	Began, Ended time.Time
	// Missing are the batches that started and did not finish.
	Missing []Batch
}

// Read reads the results in directories and their subdirectories. It returns an error if a
// directory has no results.
func Read(dirs ...string) (*Results, error) {
	r, err := readAll(dirs)
	if err != nil {
		return nil, err
	}
	return r.results(), nil
}

// Merge is like [Read], for the results of several machines. It adds the shards that left no
// results to Missing.
func Merge(dirs ...string) (*Results, error) {
	r, err := readAll(dirs)
	if err != nil {
		return nil, err
	}
	r.started = append(r.started, r.otherShards()...)
	return r.results(), nil
}

func readAll(dirs []string) (*reader, error) {
	r := &reader{}
	for _, dir := range dirs {
		before := r.files
		err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.Name() != FileName {
				return err
			}
			return r.read(path)
		})
		if err != nil {
			return nil, err
		}
		if r.files == before {
			return nil, fmt.Errorf("%s has no %s", dir, FileName)
		}
	}
	return r, nil
}

// A reader collects the lines of several files.
type reader struct {
	files             int
	lines             []Line
	started, finished []Batch
}

func (r *reader) read(path string) error {
	r.files++
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	lines := bufio.NewReader(f)
	for n := 1; ; n++ {
		text, err := lines.ReadBytes('\n')
		if err == io.EOF { // the process may have died while it wrote the last line
			return nil
		}
		if err != nil {
			return err
		}
		var line Line
		if err := json.Unmarshal(text, &line); err != nil {
			return fmt.Errorf("%s:%d: want a result as one line of JSON: %w", path, n, err)
		}
		if line.Run != nil && !process.IsCommand(line.Run.Replay) {
			line.Run.Replay = process.Shell(line.Run.Replay)
		}
		switch {
		case line.Started != nil:
			r.started = append(r.started, *line.Started)
		case line.Finished != nil:
			r.finished = append(r.finished, *line.Finished)
		case line.Run != nil && line.Run.Report != "" && !filepath.IsAbs(line.Run.Report):
			line.Run.Report = filepath.Join(filepath.Dir(path), line.Run.Report)
		}
		r.lines = append(r.lines, line)
	}
}

func (r *reader) results() *Results {
	all := &Results{}
	for _, line := range r.lines {
		if all.Began.IsZero() || line.Time.Before(all.Began) {
			all.Began = line.Time
		}
		if line.Time.After(all.Ended) {
			all.Ended = line.Time
		}
		switch {
		case line.Origin != nil && !slices.Contains(all.Origins, *line.Origin):
			all.Origins = append(all.Origins, *line.Origin)
		case line.Run != nil:
			all.Runs = append(all.Runs, *line.Run)
		case line.Skipped != nil && !slices.ContainsFunc(all.Skipped, line.Skipped.same):
			all.Skipped = append(all.Skipped, *line.Skipped)
		case line.Problem != nil && !slices.Contains(all.Problems, *line.Problem):
			all.Problems = append(all.Problems, *line.Problem)
		case line.Note != "" && !slices.Contains(all.Notes, line.Note):
			all.Notes = append(all.Notes, line.Note)
		}
	}
	slices.SortStableFunc(all.Runs, compare)
	all.Runs = slices.CompactFunc(all.Runs, Run.same)
	for _, b := range r.started {
		if !slices.Contains(r.finished, b) && !slices.Contains(all.Missing, b) {
			all.Missing = append(all.Missing, b)
		}
	}
	return all
}

// otherShards returns the shards that left no results.
func (r *reader) otherShards() (all []Batch) {
	for _, b := range r.started {
		for shard := 1; shard <= b.Shards; shard++ {
			has := func(other Batch) bool { return other.Shards == b.Shards && other.Shard == shard }
			if !slices.ContainsFunc(r.started, has) {
				all = append(all, Batch{Name: b.Name, Shard: shard, Shards: b.Shards})
			}
		}
	}
	return all
}

func (s Skipped) same(other Skipped) bool {
	return s.Suite == other.Suite && s.Scenario == other.Scenario
}

func (r Run) same(other Run) bool {
	return r.Implementation == other.Implementation && r.Name() == other.Name() && r.Seed == other.Seed
}

// compare orders runs. If the same run has several results, a failure comes first.
func compare(a, b Run) int {
	badness := func(r Run) int {
		switch {
		case r.Failed():
			return 0
		case r.Failure != nil:
			return 1
		}
		return 2
	}
	return cmp.Or(cmp.Compare(a.Implementation, b.Implementation), cmp.Compare(a.Suite, b.Suite),
		cmp.Compare(a.Scenario, b.Scenario), cmp.Compare(a.Seed, b.Seed), cmp.Compare(badness(a), badness(b)))
}

// A Verdict summarizes results.
type Verdict string

const (
	// Passed means that everything that started has finished, and nothing failed.
	Passed Verdict = "passed"
	// Failed means that a run failed.
	Failed Verdict = "failed"
	// NotChecked means that no run failed, but some runs are missing or have no result.
	NotChecked Verdict = "not checked"
)

// Verdict summarizes the results. A failure counts more than missing results.
func (r *Results) Verdict() Verdict {
	v := Passed
	if len(r.Runs) == 0 || len(r.Problems) > 0 || len(r.Missing) > 0 {
		v = NotChecked
	}
	for _, run := range r.Runs {
		switch {
		case !run.Failed():
		case run.inconclusive():
			v = NotChecked
		default:
			return Failed
		}
	}
	return v
}

// inconclusive reports whether the implementation may not be the cause of the failure: the
// checker could not decide, or the machine ended the process.
func (r Run) inconclusive() bool {
	switch r.Failure.Property {
	case rules.NoExit, rules.NoPanic, rules.ContractStuck:
		return slices.ContainsFunc(r.Failure.Facts, func(fact string) bool {
			return slices.ContainsFunc(endedFromOutside, func(cause string) bool { return strings.Contains(fact, cause) })
		})
	}
	return r.Failure.Property.Class() == rules.NoVerdict
}

// endedFromOutside are parts of facts about a process that ended because the machine had too
// little memory or time.
var endedFromOutside = []string{"(signal: killed)", "out of memory", "cannot allocate memory", "(go test -timeout) was exceeded"}
