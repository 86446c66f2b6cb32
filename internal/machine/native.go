package machine

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
	"github.com/raftcheck/raftcheck/internal/machine/supervisor"
)

// A native program was not built for the simulation. The process of its machine is a supervisor: this binary once more.

// errForbidden says what to do on a system that forbids namespaces.
var errForbidden = errors.New("this system does not let raftcheck make user namespaces. " +
	"On Ubuntu and on GitHub's runners, run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0. " +
	"With Docker, use: docker run --privileged")

// nativeEnv returns the environment of a native program, in which the first value of each variable counts.
func nativeEnv(own []string) (env []string) {
	for _, variable := range append(slices.Clone(own),
		"PATH="+os.Getenv("PATH"), "HOME="+supervisor.Root, "TMPDIR=/tmp", "TZ=UTC", "LANG=C.UTF-8", "USER=raftcheck",
		"PYTHONDONTWRITEBYTECODE=1", "PYTHONUNBUFFERED=1",
		"OPENSSL_ia32cap=~0x4000000000000000:~0x40000", // without RDRAND and RDSEED
	) {
		if name, _, _ := strings.Cut(variable, "="); valuesOf(name, env) == nil {
			env = append(env, variable)
		}
	}
	return withSanitizerOptions(env)
}

func startSupervisor(command Command, seed uint64, root string) (*osProcess, error) {
	home, _ := os.Getwd()
	config, _ := json.Marshal(supervisor.Config{
		Seed: seed, Path: command.Path, Args: command.Args, Env: nativeEnv(command.Env),
		Disk: root, Home: home, Dir: cmp.Or(command.Dir, supervisor.Root), HasControl: command.HasControl,
	})
	env := []string{supervisor.Variable + "=" + string(config), "GOMAXPROCS=1", "GODEBUG=asyncpreemptoff=1"}
	self := Command{Path: "/proc/self/exe", Args: []string{"raftcheck supervisor"}, IsNative: true}
	p, err := startProcess(self, env, root)
	if errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.ENOSPC) {
		err = fmt.Errorf("%w (%w)", errForbidden, err)
	}
	return p, err
}

// Lacks returns the limits that can have made a correct program fail. Before it has worked, they include what a
// runtime has probed, such as IPv6, unless it has fallen back and used the network since.
func (c *Cluster) Lacks(hasWorked bool) (sentences []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for sentence, harm := range c.limits {
		if harm >= protocol.Optional {
			sentences = append(sentences, sentence)
		}
	}
	if !hasWorked {
		for _, m := range c.machines {
			sentences = append(sentences, m.probes...)
		}
	}
	slices.Sort(sentences)
	return slices.Compact(sentences)
}

// ExcuseLacks says that the program works without the optional features that it has tried so far.
func (c *Cluster) ExcuseLacks() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for sentence, harm := range c.limits {
		if harm == protocol.Optional {
			c.limits[sentence] = protocol.Harmless
		}
	}
}

// A Call is a system call of a native program.
type Call struct {
	protocol.Call
	Machine int
	Name    string // of the thread
	Step    time.Duration
}

// String describes the call for people.
func (c Call) String() string {
	return fmt.Sprintf("%s of thread %q on machine %d at %.6fs", supervisor.CallName(int(c.Number)), c.Name, c.Machine,
		c.Step.Seconds())
}

// Calls returns the system calls of all native programs in their order, if [Config.LogsCalls] is set.
func (c *Cluster) Calls() []Call {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.calls
}

// repeatOfSupervisor repeats a record that only a supervisor sends.
func (in *instance) repeatOfSupervisor(r protocol.Record) {
	switch r.Kind {
	case protocol.Exited:
		crash := string(r.Data)
		in.supervised = &Exit{
			Status:    int(r.A),
			Crash:     cmp.Or(withNames(crash), in.stderr.panicBefore(int(r.A))),
			Place:     strings.Join(placesOf(crash), ""),
			Sanitizer: in.stderr.reports.Report(),
			TooLarge:  protocol.Ending(r.B) == protocol.ByMemoryLimit,
			Killed:    protocol.Ending(r.B) == protocol.ByHost,
		}
	case protocol.Stderr:
		in.stderr.add(r.Data)
	case protocol.Busiest:
		in.busiest = string(r.Data)
	case protocol.ScratchSynced:
		in.scratch.synced[string(r.Data)] = true
	case protocol.ScratchRemoved:
		delete(in.scratch.synced, string(r.Data))
	case protocol.Thread:
		in.threads[int32(r.A)] = string(r.Data)
	default:
		calls := make([]protocol.Call, len(r.Data)/binary.Size(protocol.Call{}))
		binary.Decode(r.Data, binary.NativeEndian, calls)
		now := in.cluster.net.Now()
		for _, call := range calls {
			in.cluster.calls = append(in.cluster.calls, Call{call, in.number, in.threads[call.Thread], now})
		}
	}
}

// exitOfSupervised returns the exit of a native program for that of its supervisor.
func (in *instance) exitOfSupervised(own Exit) *Exit {
	output := strings.TrimSpace(string(in.process.output) + own.Crash)
	switch {
	case in.supervised != nil:
		return in.supervised
	case own.Hung:
		in.process.output = nil // It has the stacks of the supervisor.
		return &Exit{Hung: true}
	case own.Killed:
		return &own
	case own.Status == supervisor.Forbidden:
		in.exit.Err = fmt.Errorf("%w (%s)", errForbidden, output)
	default:
		in.exit.Err = fmt.Errorf("the supervisor of machine %d has ended with status %d: %s",
			in.number, own.Status, output)
	}
	return &own
}
