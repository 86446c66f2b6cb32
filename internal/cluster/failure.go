package cluster

import (
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/process"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc"
)

// A failure takes this way: submit gives it to the observer, which keeps the first one. Then stopIfFailed ends each
// goroutine of the scenario when it calls a method of the Sim. After the run, explain.go adds causes and context.

// report reports a failure that the events do not show. It may be called on any goroutine.
func (s *Sim) report(property rules.Property, what string, context ...string) {
	s.submit(s.failure(property, what, context...), rules.Explanation{})
}

// failure returns a failure that happens now.
func (s *Sim) failure(property rules.Property, what string, context ...string) rules.Failure {
	return rules.Failure{Property: property, At: s.Now(), What: []string{what}, Context: context}
}

// submit gives a failure to the observer. If it is the first one, submit keeps its scene for the explainers.
func (s *Sim) submit(f rules.Failure, obstacles rules.Explanation) {
	var locks []bubble.Lock
	if f.Property == rules.ContractStuck || f.Property.Class() == rules.Liveness {
		locks = bubble.Locks(longWait)
	}
	if f.Property == rules.NoPanic || f.Property == rules.NoExit {
		s.firstCrash.CompareAndSwap(nil, &f)
	}
	if first := s.observer.Fail(s.excuse(f)); first != nil {
		s.scene.Store(&scene{first, locks, obstacles})
	}
}

// longWait is how long a goroutine must wait for a lock to be listed in a failure.
const longWait = time.Second

// reportPanic reports a panic of the implementation with its value, which is nil for runtime.Goexit.
func (s *Sim) reportPanic(value any, stack []byte, what string, args ...any) {
	f := s.quoting(rules.NoPanic, value, fmt.Sprintf(what, args...))
	if f.Bug == "" {
		f.Detail, f.Places = string(stack), bubble.Culprit(string(stack))
		s.addVariables(&f)
	}
	s.submit(f, rules.Explanation{})
}

// reportUncaught reports a panic that would end the process. Only the goroutine ends then.
func (s *Sim) reportUncaught(value any) {
	stack := debug.Stack()
	s.reportPanic(value, stack, "%s panicked: %v\n  in %s", s.describeCaller(), value, bubble.Foreign(string(stack)))
}

// reportExit reports a call of os.Exit, and ends the goroutine in place of the process.
func (s *Sim) reportExit(code int) {
	stack := string(debug.Stack())
	f := s.failure(rules.NoExit, fmt.Sprintf("%s ended the process with exit code %d, by os.Exit or log.Fatal",
		s.describeCaller(), code))
	if last := s.lastLine.Load(); last != nil && last.At == f.At {
		f.Quote = last.Text
		f.What[0] += fmt.Sprintf(", after it printed %q", f.Quote)
	}
	f.What[0] += "\n  in " + bubble.Foreign(stack)
	f.Detail, f.Places = stack, bubble.Culprit(stack)
	s.addVariables(&f)
	s.submit(f, rules.Explanation{})
	runtime.Goexit()
}

// addVariables adds to a panic or an exit what the variables of the caller's replica show.
func (s *Sim) addVariables(f *rules.Failure) {
	node := labrpc.Current()
	e := rules.Ask(s.observer, func(c *rules.Checker) rules.Explanation { return c.ExplainPanic(node, f.At, f.Quote) })
	f.Causes, f.Context, f.Line = e.Causes, e.Context, e.Line
}

// describeCaller names the node to which the caller's goroutine belongs.
func (s *Sim) describeCaller() string {
	switch node := labrpc.Current(); {
	case node < 0:
		return "the implementation"
	case node >= s.Size():
		return fmt.Sprint("client ", node-s.Size())
	case s.nodes[node].latest.Load().isDown():
		return fmt.Sprintf("after its Kill, replica %d", node)
	default:
		return fmt.Sprint("replica ", node)
	}
}

// quoting returns a failure that comes with an error or a panic of the implementation, or with nil.
func (s *Sim) quoting(property rules.Property, value any, what string) rules.Failure {
	f := s.failure(property, what)
	if value != nil {
		err, _ := value.(error)
		f.Quote, f.External = fmt.Sprint(value), errors.Is(err, process.ErrKilled)
		if p, ok := errors.AsType[*process.Error](err); ok { // any call may be the first one that notices it
			f.Bug, f.Context = "Node failed: "+p.Reason, f.What
			f.What = []string{strings.Join(append([]string{"a node failed: " + p.Reason}, p.Before...), "\n  ")}
		}
	}
	return f
}

// reportRPC reports an error of a node that the network found.
func (s *Sim) reportRPC(node int, err error) {
	var p *labrpc.PanicError
	var f *labrpc.FloodError
	switch {
	case errors.As(err, &p):
		s.reportPanic(p.Value, p.Stack, "replica %d panicked in %s: %v", node, p.Method, p.Value)
	case errors.As(err, &f) && f.Within > 0 && len(s.processes.list()) == 0: // see postponeCost
		s.report(rules.Efficiency, fmt.Sprintf("replica %d %v", node, f))
	case errors.As(err, &f):
		s.report(rules.ContractStuck, fmt.Sprintf("replica %d %v", node, f))
	default:
		s.report(rules.ContractRPC, fmt.Sprintf("replica %d: %v", node, err))
	}
}

// fail reports a failure on a goroutine of the scenario, and ends the scenario.
func (s *Sim) fail(property rules.Property, what string, context ...string) {
	var obstacles rules.Explanation
	if property.Class() == rules.Liveness {
		obstacles = s.obstacles()
	}
	s.submit(s.failure(property, what, context...), obstacles)
	panic(stopScenario{})
}

// failAmong is fail for a lack of progress in a part of the cluster.
func (s *Sim) failAmong(among []int, property rules.Property, what string, context ...string) {
	s.submit(s.failure(property, what, context...), s.obstacles(among...))
	panic(stopScenario{})
}

// failWith is fail for a failure that needs other fields, such as an earlier time. It does not look for obstacles.
func (s *Sim) failWith(f rules.Failure) {
	s.submit(f, rules.Explanation{})
	panic(stopScenario{})
}

// Check fails the scenario with its claim unless ok. The text says what was expected and what came.
func (s *Sim) Check(ok bool, format string, args ...any) {
	s.stopIfFailed()
	if !ok {
		s.fail(rules.Claim, fmt.Sprintf(format, args...))
	}
}

// CheckProgress is Check for a state that the cluster must reach. It fails the scenario with
// [rules.Progress].
func (c *Cluster) CheckProgress(ok bool, format string, args ...any) {
	c.stopIfFailed()
	if !ok {
		c.fail(rules.Progress, fmt.Sprintf(format, args...))
	}
}

// CheckCost fails the scenario with [rules.Efficiency] if got is more than most.
func (s *Sim) CheckCost(what string, got, most int) {
	s.stopIfFailed()
	if got <= most {
		return
	}
	fact := fmt.Sprintf("%s: %d, want at most %d", what, got, most)
	if !s.processes.postponeCost(s.failure(rules.Efficiency, fact)) {
		s.fail(rules.Efficiency, fact)
	}
}

// stopScenario is the value of panics that end the scenario after a failure.
type stopScenario struct{}

// stopIfFailed ends the scenario if there was a failure.
func (s *Sim) stopIfFailed() {
	if s.isStopping() {
		panic(stopScenario{})
	}
}

// isStopping reports whether the scenario must end.
func (s *Sim) isStopping() bool { return s.observer.IsOver() }

// guard runs a part of the scenario. It catches the panic of [Sim.stopIfFailed], and records any other end
// as a failure: without it, the rest of the scenario would be missing, and the run would pass.
func (s *Sim) guard(f func()) {
	returned := false
	defer func() {
		v := recover()
		_, stopped := v.(stopScenario)
		switch {
		case returned || stopped && s.isStopping():
		case v == nil:
			s.reportPanic(nil, debug.Stack(), "code that the scenario called %s", labrpc.Goexit)
		default:
			f := s.failure(rules.Harness, fmt.Sprintf("the scenario panicked: %v", v))
			f.Detail = string(debug.Stack())
			s.submit(f, rules.Explanation{})
		}
	}()
	f()
	returned = true
}

// obstacles returns the likely reasons why the connected replicas, or the given ones, make no progress.
func (s *Sim) obstacles(among ...int) rules.Explanation {
	now := rules.Conditions{
		Now: s.Now(), Awaited: int(s.awaited.Load()), Heartbeat: s.Heartbeat(), ElectionTimeout: s.ElectionTimeout(),
		Quiet: time.Duration(s.outageEnd.Load()),
	}
	for i := range s.nodes {
		now.Connected = append(now.Connected, s.Connected(i) && (len(among) == 0 || slices.Contains(among, i)))
	}
	if c, ok := s.system.(*Cluster); ok {
		for i := range c.delays {
			delay := c.delays[i].latest.Load()
			now.IsSlow = append(now.IsSlow, delay != nil && delay.takes > 0)
		}
	}
	return rules.Ask(s.observer, func(c *rules.Checker) rules.Explanation { return c.Obstacles(now) })
}
