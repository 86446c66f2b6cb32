package lab

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/adapters/lab/glue"
	"github.com/raftcheck/raftcheck/internal/goruntime"
	"github.com/raftcheck/raftcheck/internal/process"
)

// A builder compiles the generated module.
type builder struct {
	temp process.Temp
	dir  string // the module's directory; the go command rejects a module directly in TMPDIR
	race bool

	toolchain *goruntime.Toolchain
	overlay   string // for the toolchain

	graded bool // see [checkout]
	// These are for the student's program: the directory for its files, the beginning of commands that run it,
	// and the environment. If that is nil, the program has the environment of this process.
	writable string
	sandbox  []string
	environ  []string
}

func newBuilder(temp process.Temp, race, graded bool) (*builder, error) {
	b := &builder{
		temp:     temp,
		dir:      filepath.Join(temp.Dir, "module"),
		race:     race,
		graded:   graded,
		writable: filepath.Join(temp.Dir, "files"),
	}
	var err error
	if b.toolchain, err = goruntime.Exact(temp.Dir); err != nil {
		return nil, err
	}
	if b.overlay, err = b.toolchain.WriteOverlay(temp.Dir); err != nil {
		return nil, err
	}
	if graded {
		// An interface has two words. A goroutine that reads it between the writes of these words gets the type of one
		// value and the data of another, and can then change any memory. With one processor, and if goroutines are
		// interrupted only where they call functions, no goroutine runs between these writes.
		b.environ = []string{"PATH=" + os.Getenv("PATH"), "GOMAXPROCS=1", "GODEBUG=asyncpreemptoff=1"}
		b.sandbox = sandbox(temp.Dir, b.writable)
	}
	return b, os.Mkdir(b.writable, 0o777)
}

// binary is the name of the compiled test.
const binary = "raft.test"

// program returns the command that runs the compiled test. The limit is only for graded code, and not for the race
// detector, which reserves much more memory than it uses.
func (b *builder) program(l limit) []string {
	words := append(slices.Clone(b.sandbox), filepath.Join(b.dir, binary))
	if b.graded && !b.race {
		return l.command(words...)
	}
	return words
}

// buildAndExamine builds the test binary and checks that the Raft has the methods of the
// labs. It returns the Raft's description, and notes for people who read the results.
func (b *builder) buildAndExamine(ctx context.Context, c *checkout) (d glue.Description, notes []string, err error) {
	output, err := b.buildWithServices(ctx, c)
	switch {
	case ctx.Err() != nil:
		return d, nil, fmt.Errorf("interrupted (%v) before a scenario ran", context.Cause(ctx))
	case err != nil:
		return d, nil, fmt.Errorf("the checkout does not build: %v\n%s%s", err, output, c.hint(output))
	}
	fit, err := b.examine(ctx)
	if err != nil {
		return d, nil, err
	}
	if fit.Lacks != "" {
		return d, nil, fmt.Errorf("%s: %s", c.raftDir(), fit.Lacks)
	}
	var shared []string
	if err := b.inspect(ctx, func(p *program) { shared = p.sharedVariables(false) }); err != nil {
		return d, nil, err
	}
	notes = fit.Notes
	if shared != nil {
		notes = append(notes, strings.Join(append(shared, sharing), " "))
	}
	if further := c.furtherParams(); len(further) > 0 && !strings.HasPrefix(further[0], "...") {
		notes = append(notes,
			fmt.Sprintf("Make has more parameters than in the labs (%s). They are zero.", strings.Join(further, ", ")))
	}
	if b.toolchain.Note != "" {
		notes = append(notes, b.toolchain.Note)
	}
	return fit.Description, notes, nil
}

// errTooComplex is the error for code whose types exceed buildLimit.
var errTooComplex = errors.New("the code is too complex")

// inspect calls f with the types of the module. After an error, f may still run.
func (b *builder) inspect(ctx context.Context, f func(*program)) error {
	var unloaded error
	err := buildLimit.call(ctx, func() {
		var p *program
		if p, unloaded = b.load(ctx); unloaded == nil {
			f(p)
		}
	})
	if err != nil {
		return fmt.Errorf("%w: %w", errTooComplex, err)
	}
	return unloaded
}

// build compiles the test.
func (b *builder) build(ctx context.Context) (output []byte, err error) {
	if b.graded {
		var refused string
		var unclear error
		if err := b.inspect(ctx, func(p *program) { refused, unclear = p.refused(), p.unclear }); err != nil {
			return nil, err
		}
		if refused != "" {
			return []byte(refused + "\nIf you trust this code, test it without -grade."),
				errors.New("-grade refuses this code")
		}
		if unclear != nil { // some names were not checked
			return []byte(unclear.Error()), errors.New("it has errors")
		}
	}
	args := []string{"-c", "-vet=off", "-overlay=" + b.overlay, "-ldflags=-s -w", "-o", binary, "./" + testPackage}
	if b.race {
		args = append([]string{"-race"}, args...)
	}
	output, err = outputOf(b.goCommand(ctx, "test", args...))
	return absolute(bytes.TrimSpace(output), b.dir), err
}

// outputOf runs a command and returns the end of what it has printed.
func outputOf(command *exec.Cmd) ([]byte, error) {
	output := &process.Tail{Size: 32 << 10}
	command.Stdout, command.Stderr = output, output
	err := command.Run()
	return []byte(output.String()), err
}

// goCommand returns a go command for the module. Only a checkout that is not graded can need modules that
// raftcheck does not need.
func (b *builder) goCommand(ctx context.Context, name string, args ...string) *exec.Cmd {
	mod, cgo := "-mod=mod", "CGO_ENABLED=0"
	if b.graded {
		mod = "-mod=readonly"
	}
	if slices.Contains(args, "-race") {
		cgo = "CGO_ENABLED=1"
	}
	words := append([]string{b.toolchain.Go, name, mod}, args...)
	if b.graded {
		words = buildLimit.command(words...)
	}
	command := b.temp.Command(ctx, nil, words[0], words[1:]...)
	command.Dir = b.dir
	command.Env = append(append(command.Env, b.toolchain.Env...), "GOWORK=off", "GO111MODULE=on", "GOFLAGS=",
		"GOTOOLCHAIN=local", cgo)
	return command
}

// position matches the position at the start of a line from the compiler.
var position = regexp.MustCompile(`(?m)^[^\s#:][^:\n]*\.go:\d+`)

// absolute makes positions absolute that are relative to dir.
func absolute(output []byte, dir string) []byte {
	return position.ReplaceAllFunc(output, func(p []byte) []byte {
		if filepath.IsAbs(string(p)) {
			return p
		}
		return []byte(filepath.Join(dir, string(p)))
	})
}

// compilerError matches the compiler's first error.
var compilerError = regexp.MustCompile(`(?m)^[^#\s].*\.go:\d.*$`)

// timeout is how long a test may take that only examines types. The student's packages
// are initialized in that time.
const timeout = time.Minute

// examine runs the test that examines the types of the checkout. It writes its result to a file.
func (b *builder) examine(ctx context.Context) (fit glue.Fit, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	file := filepath.Join(b.writable, "fit.json")
	program := append(b.program(initLimit), "-test.run=^TestFits$", file)
	command := b.temp.Command(ctx, b.environ, program[0], program[1:]...)
	command.Dir = b.dir
	output, err := outputOf(command)
	data, unread := os.ReadFile(file)
	var exit *exec.ExitError
	switch {
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return fit, fmt.Errorf("the program hangs for %v before main starts: "+
			"look for an init function or a package variable that waits", timeout)
	case unread != nil && (err == nil || errors.As(err, &exit)):
		return fit, fmt.Errorf("the program ended before the tests started, "+
			"in an init function or while a package variable was set: %v\n%s", command.ProcessState, output)
	case unread != nil:
		return fit, errors.Join(err, unread)
	}
	return fit, json.Unmarshal(data, &fit)
}
