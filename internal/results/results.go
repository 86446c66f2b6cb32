// Package results stores the result of every run in the file runs.jsonl in a directory of
// artifacts. Tables, the report page, merged shards and annotations use this file.
//
// Each line is a JSON object with one of the fields of [Line]. Many processes may append to the
// same file. To merge the results of several machines, [Read] all their files, or concatenate
// them.
package results

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/internal/process"
	"github.com/raftcheck/raftcheck/internal/project"
	"github.com/raftcheck/raftcheck/internal/rules"
)

// FileName is the name of the file in a directory of artifacts.
const FileName = "runs.jsonl"

// A Line is one line of the file. Exactly one field is set, beside the time.
type Line struct {
	// Time is when the line was written.
	Time time.Time `json:"time,omitzero"`
	// Origin is in the first line of a file.
	Origin *Origin `json:"origin,omitempty"`
	// Started and Finished enclose a batch of runs. A batch that started and did not
	// finish was killed or interrupted, so its results are incomplete.
	Started  *Batch `json:"started,omitempty"`
	Finished *Batch `json:"finished,omitempty"`
	// Run is one run of a scenario.
	Run *Run `json:"run,omitempty"`
	// Found is a failed run that is about to be repeated and shrunk, which can take minutes. A line with Run replaces
	// it afterwards, unless the process is killed first.
	Found *Run `json:"found,omitempty"`
	// Skipped is a scenario that the implementation does not support.
	Skipped *Skipped `json:"skipped,omitempty"`
	// Omitted has the seeds of a scenario that did not run because of earlier failures.
	Omitted *Omitted `json:"omitted,omitempty"`
	// Problem is a failure that is not the result of a run.
	Problem *Problem `json:"problem,omitempty"`
	// Note is what people should know when they read the results.
	Note string `json:"note,omitempty"`
}

// Origin is the command that created the file, and the versions that it was built with.
type Origin struct {
	Command   string `json:"command"`
	Raftcheck string `json:"raftcheck"`
	Go        string `json:"go"`
}

// origin describes this process.
func origin() *Origin {
	o := &Origin{Command: filepath.Base(os.Args[0]), Raftcheck: project.Version(), Go: runtime.Version()}
	args := os.Args[1:]
	if info, ok := debug.ReadBuildInfo(); ok {
		if pkg, isTest := strings.CutSuffix(info.Path, ".test"); isTest {
			o.Command, args = "go test "+pkg, slices.Clone(args)
			for i := range args {
				args[i] = strings.Replace(args[i], "-test.", "-", 1)
			}
			args = slices.DeleteFunc(args, func(arg string) bool {
				return arg == "-paniconexit0" || arg == "-timeout=10m0s" || strings.HasPrefix(arg, "-testlogfile")
			})
		}
	}
	o.Command = strings.TrimSpace(o.Command + " " + process.Shell(args...))
	return o
}

// A Batch is a scenario, a test or a whole command, with a range of seeds.
type Batch struct {
	Name string `json:"name"`
	// Scenario is the full name of the scenario, if the batch has only one.
	Scenario string `json:"scenario,omitempty"`
	First    uint64 `json:"first"` // seed
	Count    uint64 `json:"count"` // 0 means as many seeds as fit into the given time
	// Shard is this machine's number, from 1 to Shards, if several share the work.
	Shard  int `json:"shard,omitempty"`
	Shards int `json:"shards,omitempty"`
}

// String returns the batch as "election/ReElection, seeds 1 to 100".
func (b Batch) String() string {
	text := b.Name
	if b.Shards > 0 {
		text += fmt.Sprintf(", shard %d of %d", b.Shard, b.Shards)
	}
	switch b.Count {
	case 0:
	case 1:
		text += fmt.Sprintf(", seed %d", b.First)
	default:
		text += fmt.Sprintf(", seeds %d to %d", b.First, b.First+b.Count-1)
	}
	return text
}

// A Run is one run of a scenario with one seed.
type Run struct {
	// Implementation is the name and version of the Raft under test.
	Implementation string `json:"implementation,omitempty"`
	// Test is the package and the test that ran the scenario.
	Test     string `json:"test"`
	Suite    string `json:"suite"`
	Scenario string `json:"scenario"`
	Seed     uint64 `json:"seed"`
	Replicas int    `json:"replicas"`
	// DefaultSeeds is the number of seeds that the scenario has by default. 0 means 1.
	DefaultSeeds int `json:"default_seeds,omitempty"`
	// Failure is nil if the run passed.
	Failure *rules.Failure `json:"failure,omitempty"`
	// Known is the reason why the failure does not count. It is empty if the failure counts.
	Known string `json:"known,omitempty"`
	// Declaration is a known issue that would excuse the failure, in the user's syntax. It is empty if none can.
	Declaration string `json:"declaration,omitempty"`
	// WithoutRules is the same run with all message rules off. It shows what else the implementation does after it has
	// broken a rule. Only such runs have it, and only if they are graded.
	WithoutRules *Run `json:"without_rules,omitempty"`
	// Signature is equal for failures that probably have the same cause.
	Signature string `json:"signature,omitempty"`
	// Report is the path of the run's report, and Replay the command that repeats it. In the file, the path is
	// relative, and below the directory of the file.
	Report string `json:"report,omitempty"`
	Replay string `json:"replay,omitempty"`
	// Unrepeated says how a second run with the same seed differed. It is "" unless such a run has differed.
	Unrepeated string `json:"unrepeated,omitempty"`

	// Virtual is the duration of the scenario in virtual time, Wall in real time.
	Virtual time.Duration `json:"virtual_ns"`
	Wall    time.Duration `json:"wall_ns"`
	// Messages and Bytes were sent by replicas. Commits counts log indexes at which a
	// command was applied.
	Messages int `json:"messages"`
	Bytes    int `json:"bytes"`
	Commits  int `json:"commits"`
	// Leaked is the number of goroutines that remained after all replicas were killed.
	Leaked int `json:"leaked_goroutines,omitempty"`
	// Hints name likely mistakes that do not fail a run by themselves.
	Hints []string `json:"hints,omitempty"`

	// NotReached says why the scenario did not reach the situation that it tests. It is "" if it did.
	NotReached string `json:"not_reached,omitempty"`
	// Faults is the number of faults that took effect.
	Faults int `json:"faults"`
	// Promises says how often the probes of a random schedule have checked each promise, such as "restarts".
	Promises map[string]int `json:"promises,omitempty"`
	// MessagesSeen is the number of requests and replies between replicas. The message rules checked
	// MessagesRead of them. Unread describes the kinds of the others.
	MessagesSeen int      `json:"messages_seen"`
	MessagesRead int      `json:"messages_read"`
	Unread       []string `json:"unread,omitempty"`
	// RulesOff has the message rules that unread messages turned off, wholly or in part. Ignored has those that
	// the user or earlier failures turned off.
	RulesOff []rules.Property `json:"rules_off,omitempty"`
	Ignored  []rules.Property `json:"ignored,omitempty"`
	// RulesSaw says how many messages the rules in RulesOff have still checked.
	RulesSaw map[rules.Property]int `json:"rules_saw,omitempty"`
	// Operations is the number of client operations that were checked for linearizability. They form Histories, one
	// for each key. Porcupine decided ByPorcupine of these.
	Operations  int `json:"operations"`
	Histories   int `json:"histories"`
	ByPorcupine int `json:"by_porcupine"`
	// Kinds are the kinds of those operations that have a result, such as "get" and "delete".
	Kinds []string `json:"kinds,omitempty"`

	// Program is nil unless the run has tested a whole program.
	Program *rules.ProgramEvidence `json:"program,omitempty"`
	// Store is nil unless the run has tested a store.
	Store *rules.StoreEvidence `json:"store,omitempty"`

	// Events is the number of events in the trace, and Trace is its hash. Runs with the same hash
	// had the same events at the same times.
	Events int    `json:"events"`
	Trace  string `json:"trace"`
}

// Name returns the scenario's full name, such as "election/ReElection".
func (r Run) Name() string { return r.Suite + "/" + r.Scenario }

// Failed reports whether the run failed and the failure counts.
func (r Run) Failed() bool { return r.Failure != nil && r.Known == "" }

// String returns a line like those of the 6.824 lab's tests. It has virtual seconds, replicas,
// messages, bytes and commits, then the seed, the number of checked operations if any, and the
// hash of the trace.
func (r Run) String() string {
	result := "... Passed --"
	if r.Failed() {
		result = "... FAILED --"
	} else if r.Failure != nil {
		result = "... Known  --"
	}
	checked := ""
	if r.Operations > 0 {
		checked = fmt.Sprintf("%d operations checked, ", r.Operations)
	}
	line := fmt.Sprintf("%s %5.1f %2d %6d %9d %5d   seed %d, %strace %s",
		result, r.Virtual.Seconds(), r.Replicas, r.Messages, r.Bytes, r.Commits, r.Seed, checked, r.Trace)
	if r.Store != nil {
		line = fmt.Sprintf("%s seed %d, %d power losses, trace %s", result, r.Seed, r.Store.PowerLosses, r.Trace)
	}
	if r.Failure == nil && r.NotReached != "" {
		line += "; not reached: " + r.NotReached
	}
	return line
}

// A Skipped scenario did not run, because the implementation does not support it.
type Skipped struct {
	// Implementation is the name and version of the Raft under test.
	Implementation string `json:"implementation,omitempty"`
	Suite          string `json:"suite"`
	Scenario       string `json:"scenario"`
	Reason         string `json:"reason"`
	// Lacking has the missing features of the implementation, if these are the reason.
	Lacking []string `json:"lacking,omitempty"`
	// Broken means that the implementation has code for the scenario, but this code cannot run.
	Broken bool `json:"broken,omitempty"`
}

// A Problem is a failure that is not the result of a run, such as code that does not compile, or
// a test that failed without a scenario.
type Problem struct {
	Where string `json:"where"` // a package, a test or a scenario
	Text  string `json:"text"`
}

// Omitted are the last seeds of a scenario, or all of them.
type Omitted struct {
	Scenario string `json:"scenario"` // the full name
	Seeds    uint64 `json:"seeds"`
	// Whole means that no seed of the scenario ran.
	Whole bool `json:"whole,omitempty"`
	// Reason is equal for the seeds that one decision has left out.
	Reason string `json:"reason"`
}
