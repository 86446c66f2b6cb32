package programs

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/machine"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/runfile"
	"github.com/raftcheck/raftcheck/internal/sanitizer"
	"github.com/raftcheck/raftcheck/raftiface"
)

const (
	quotedLines = 4   // of a log
	quotedWidth = 300 // of a line
	mostErrors  = 6   // in a list
)

// A loss has the changes that a power loss has destroyed.
type loss struct {
	at time.Duration
	machine.Losses
}

func shorten(line string) string {
	if len(line) > quotedWidth {
		return strings.ToValidUTF8(line[:quotedWidth], "") + "…"
	}
	return line
}

func quoteLine(e line) string {
	return fmt.Sprintf("%12.6fs  %s", e.at.Seconds(), shorten(e.text))
}

// afterMessage matches the lines that the runtimes of Java, JavaScript and Rust print after the message of a crash.
var afterMessage = regexp.MustCompile(`^\s+(at |\.\.\. \d+ more)|^note: run with .RUST_BACKTRACE`)

// lastLines returns the end of a server's log up to a time, without stack traces.
func (c *Programs) lastLines(server int, until time.Duration) (lines []string) {
	s := c.servers[server]
	s.update(func() { lines = quoteEnd(s.log.lines(), until) })
	return lines
}

func quoteEnd(log []line, until time.Duration) (lines []string) {
	log = slices.DeleteFunc(slices.Clone(log), func(l line) bool { return l.at > until })
	isInFields := false // Node.js prints the fields of an error between its stack trace and its own version.
	for _, e := range slices.Backward(withoutUsage(log)) {
		if len(lines) == quotedLines {
			continue
		}
		isInFields = strings.HasPrefix(e.text, "Node.js v") ||
			isInFields && (e.text == "" || e.text == "}" || strings.HasPrefix(e.text, "  "))
		if !isInFields && !afterMessage.MatchString(e.text) {
			lines = append(lines, quoteLine(e))
		}
	}
	slices.Reverse(lines)
	return lines
}

// quoteLog returns a fact with lines of a log.
func quoteLog(who string, lines []string) string {
	if len(lines) == 0 {
		return who + " has printed nothing"
	}
	return "the last output of " + who + ":\n" + strings.Join(lines, "\n")
}

// failureOf describes a process that has ended although it should not.
func (c *Programs) failureOf(who string, lines []string, exit machine.Exit) rules.Failure {
	var f rules.Failure
	firstLine, _, _ := strings.Cut(strings.TrimSpace(exit.Crash), "\n")
	switch {
	case exit.Err != nil:
		return c.Failure(rules.Harness, exit.Err.Error())
	case exit.Sanitizer != "":
		return c.failureOfSanitizer(who, exit.Sanitizer)
	case exit.TooLarge:
		f = c.failureOfLimit(fmt.Sprintf("%s has taken more than %d GiB of memory, which is the most "+
			"that a simulated machine has", who, machine.MostMemory>>30))
	case exit.Overloaded != "":
		return c.failureOfLimit(exit.Overloaded, raiseTimeout)
	case exit.Endless:
		f = c.failureOfLimit(who+" has run in a loop for seconds without waiting",
			"raftcheck cannot tell an endless loop from a long computation. If this code does end, make it cheaper "+
				"in the test")
	case exit.Killed:
		f = c.failureOfLimit(fmt.Sprintf("a signal from outside of the test has ended %s with status %d, "+
			"perhaps because the host ran out of memory", who, exit.Status))
	case exit.Hung:
		f = c.failureOfLimit(fmt.Sprintf("%s has not become idle within %v of real time",
			who, c.config.Limits.Timeout/2), raiseTimeout)
	case exit.Crash != "":
		f = c.Failure(rules.NoPanic, who+" crashed: "+shorten(firstLine))
		f.Quote = firstLine
	default:
		f = c.Failure(rules.ServerError, fmt.Sprintf("%s exited with status %d", who, exit.Status))
		if len(lines) > 0 {
			_, f.Quote, _ = strings.Cut(strings.TrimSpace(lines[len(lines)-1]), "  ")
		}
	}
	f.Detail, f.Places = exit.Crash, bubble.Culprit(exit.Crash)
	if exit.Place != "" {
		f.Places = []string{exit.Place}
	}
	if len(f.Places) > 0 {
		f.What[0] += ", in " + f.Places[0]
	}
	f.What = append(f.What, quoteLog(who, lines))
	return f
}

// failureOfSanitizer describes the report of a sanitizer, and quotes its beginning.
func (c *Programs) failureOfSanitizer(who, report string) rules.Failure {
	const mostLines = 40
	lines := strings.Split(strings.TrimSpace(report), "\n")
	quoted := strings.Join(lines[:min(len(lines), mostLines)], "\n  ")

	f := *sanitizer.Failure(report)
	f.At = c.Now()
	f.Causes = []string{who + " printed:\n  " + quoted}
	return f
}

const theClients = "the process of the clients"

func (c *Programs) lastLinesOfClients() []string {
	c.requests.mu.Lock()
	defer c.requests.mu.Unlock()
	lines := c.requests.log.texts()
	return lines[max(0, len(lines)-2*quotedLines):]
}

// ClientErrorStatus is the exit status of a native process of the clients after an error of the user's client command.
const ClientErrorStatus = 3

// failureOfClients describes the end of the process of the clients.
func (c *Programs) failureOfClients(exit machine.Exit) rules.Failure {
	if c.program.HasNativeClient && exit.Status == ClientErrorStatus {
		return c.Failure(rules.ClientError, quoteLog("the client command", c.lastLinesOfClients()))
	}
	f := c.failureOf(theClients, c.lastLinesOfClients(), exit)
	switch {
	case f.Property.Class() == rules.NoVerdict:
	case f.Property != rules.ServerError:
		f.Property = rules.ClientError
	case c.program.HasNativeClient:
		f.Property = rules.Harness
	default:
		f.Property = rules.ClientError
		f.Causes = append(f.Causes, "this process is the test once more, on a simulated machine. The test must reach "+
			"the same call of programtest.Run there, and cannot start programs or write files before it")
	}
	return f
}

// failLiveness fails the run because the cluster does not answer.
func (c *Programs) failLiveness(what string) { c.FailWith(c.failureOfLiveness(what)) }

// failureOfLiveness describes a cluster that does not answer, with the stacks of the servers.
func (c *Programs) failureOfLiveness(what string) rules.Failure {
	for i, s := range c.servers {
		c.reportRecovery(i) // A supervisor has started it in vain.
		c.Step()
		stacks := s.machine.Stacks()
		s.update(func() { s.stacks = stacks })
	}
	c.Step()
	f := c.Failure(rules.ServiceLiveness, what)
	for i, s := range c.servers {
		s.update(func() { f.Detail += fmt.Sprintf("server %d:\n%s\n", i, s.stacks) })
		exits := 0
		if s.update(func() { exits = s.exits }); exits > 1 && c.Now()-s.startedAt < 2*restartDelay(exits) {
			f.Causes = append(f.Causes, fmt.Sprintf("server %d has exited after each of its last %d starts", i, exits))
		} else if c.hasStarted(i) && !c.IsUp(i) && !c.IsRetired(i) {
			f.Causes = append(f.Causes, fmt.Sprintf("server %d is not running", i))
		}
	}
	since := c.Now() - c.patience()/2
	f.Causes = append(f.Causes, c.describeErrors(since))
	if sockets := c.describeSockets(since); sockets != "" {
		f.Causes = append(f.Causes, sockets)
	}
	if !c.hasFormed.Load() {
		f.Causes = append(f.Causes, c.describeStart(0))
		if c.Size() == 1 {
			f.Causes = append(f.Causes, "this run has one server. If the program needs more, set Program.Sizes")
		}
	}
	c.blameClient(&f, since)
	return f
}

// describeErrors lists the errors that the client has returned since a time, the latest first.
func (c *Programs) describeErrors(since time.Duration) string {
	c.requests.mu.Lock()
	defer c.requests.mu.Unlock()
	errors := slices.DeleteFunc(slices.Clone(c.requests.errors), func(e *clientError) bool {
		return e.last < since || c.IsRetired(e.server)
	})
	slices.SortStableFunc(errors, func(a, b *clientError) int { return cmp.Compare(b.last, a.last) })
	text := "the client returned these errors:"
	for _, e := range errors[:min(len(errors), mostErrors)] {
		text += fmt.Sprintf("\n  for server %d, %d time(s) until %.3fs: %s",
			e.server, e.times, e.last.Seconds(), shorten(e.text))
	}
	return text
}

// describeLastError quotes the latest error that the client has returned since a time, without that time.
func (c *Programs) describeLastError(since time.Duration) string {
	c.requests.mu.Lock()
	defer c.requests.mu.Unlock()
	last := &clientError{last: since}
	for _, e := range c.requests.errors {
		if e.last >= last.last {
			last = e
		}
	}
	return "The last error was: " + last.text
}

// explain implements [sim.Hooks.Explain]. The servers of an abandoned run may still change.
func (c *Programs) explain(r *rules.Result) (bug, cause, context rules.Explanation) {
	if !r.Abandoned {
		cause, context = c.explainLosses(r), c.explainLogs(r)
		cause.Causes = append(c.describeChanges(r.FailureTime()), cause.Causes...)
	}
	return bug, cause, context
}

// suspects returns the time in which a failure came about, and the servers that have shown it.
func (c *Programs) suspects(r *rules.Result) (from, to time.Duration, servers []int) {
	if failed := c.failedRecovery.Load(); failed != nil && r.Failure.Property == rules.Recovery {
		return failed.since, r.Failure.At, []int{failed.server}
	}
	if server := c.wrongCopy.Load(); server != nil && r.Failure.Property == rules.EqualCopies {
		return 0, r.Failure.At, []int{*server}
	}
	wrong := r.Check.Contradiction
	if !isOfHistory(r) {
		return 0, r.Failure.At, c.Others()
	}
	for i, op := range wrong.Operations {
		// A compare-and-set with a wrong result is the symptom, like a get, and not the write that went missing.
		isLast := i > 0 && i == len(wrong.Operations)-1
		if isLast && op.Input.Kind == checker.CompareAndSet && r.Failure.Property == rules.Linearizability {
			continue
		}
		if kind := op.Input.Kind; kind == checker.Watch {
			servers = append(servers, op.Replica)
		} else if kind != checker.Get && kind != checker.Do {
			from = max(from, op.Call)
		}
	}
	if r.Check.Verdict != checker.Illegal || r.Failure.Property != rules.Linearizability {
		if servers == nil {
			servers = c.Others()
		}
		return from, wrong.At, slices.Compact(slices.Sorted(slices.Values(servers)))
	}
	last := wrong.Operations[len(wrong.Operations)-1]
	return from, max(last.Call, last.Return), []int{last.Replica}
}

// isOfHistory reports whether the failure is the contradiction in the history.
func isOfHistory(r *rules.Result) bool {
	wrong := r.Check.Contradiction
	return wrong != nil && (r.Failure.Property == rules.Linearizability || r.Failure.At == wrong.At)
}

// explainLosses names what the power losses before a failure have destroyed. Minor losses only count without others.
func (c *Programs) explainLosses(r *rules.Result) (e rules.Explanation) {
	from, to, servers := c.suspects(r)
	matters := func(l loss) bool { return from <= l.at && l.at <= to && !l.AreMinor }
	if !slices.ContainsFunc(c.servers, func(s *server) bool { return slices.ContainsFunc(s.losses, matters) }) {
		matters = func(l loss) bool { return from <= l.at && l.at <= to }
	}
	if len(c.lostRenames(r)) > 0 {
		e.Kinds = []raftiface.FactKind{raftiface.FactLostRename}
	}
	writes := 0 // The servers that have lost content come first.
	for i, s := range c.servers {
		losses := slices.DeleteFunc(slices.Clone(s.losses), func(l loss) bool { return !matters(l) })
		isOther := r.Failure.Property == rules.Recovery && i != servers[0]
		if len(losses) == 0 || isOther || r.Failure.Property == rules.Harness {
			continue
		}
		for _, l := range lossesToQuote(losses, r.Failure.Property, from) {
			text := fmt.Sprintf("the power of server %d failed at %.6fs, and it lost\n  %s",
				i, l.at.Seconds(), strings.Join(l.Lines, "\n  "))
			if last := s.losses[len(s.losses)-1]; from == 0 && last.at < s.lostPowerAt && s.lostPowerAt <= to {
				text = fmt.Sprintf("the power of server %d last failed at %.6fs, and it lost nothing then. Earlier, %s",
					i, s.lostPowerAt.Seconds(), text)
			}
			place := len(e.Causes)
			if l.HasWrite {
				place, writes = writes, writes+1
			}
			e.Causes = slices.Insert(e.Causes, place, text)
		}
	}
	return e
}

// lossesToQuote chooses among the power losses of a server between a time and a failure. A server that does not start
// can have been damaged by each of them. After a wrong answer, the first one follows the write that is missing.
func lossesToQuote(losses []loss, failed rules.Property, from time.Duration) []loss {
	switch {
	case failed == rules.Recovery:
		return losses
	case from > 0:
		return losses[:1]
	}
	return losses[len(losses)-1:]
}

// explainLogs quotes what the servers printed just before a wrong answer, or before the run gave up.
func (c *Programs) explainLogs(r *rules.Result) (e rules.Explanation) {
	if !isOfHistory(r) && r.Failure.Property != rules.ServiceLiveness {
		return e
	}
	_, to, servers := c.suspects(r)
	for _, i := range servers {
		if c.hasStarted(i) {
			e.Context = append(e.Context, quoteLog(fmt.Sprint("server ", i), c.lastLines(i, to)))
		}
	}
	return e
}

// files returns the log of the clients, and perhaps the files of each server. Packing these can take a second.
func (c *Programs) files(withDisks bool) map[string][]byte {
	log := strings.Join(slices.Concat(c.requests.log.texts(), c.describeAllErrors()), "\n") + "\n"
	files := map[string][]byte{runfile.ClientLogName: []byte(log)}
	for i := 0; i < c.Size() && withDisks; i++ {
		if packed, err := c.servers[i].machine.Archive(); err == nil {
			files[runfile.ServerFilesName(i)] = packed
		}
	}
	return files
}

func (c *Programs) describeAllErrors() (lines []string) {
	for _, e := range c.requests.errors {
		lines = append(lines,
			fmt.Sprintf("error for server %d, %d time(s) until %.6fs: %s", e.server, e.times, e.last.Seconds(), e.text))
	}
	return lines
}

// describeDecoding returns notes about the rules for messages that were off.
func (c *Programs) describeDecoding(r *rules.Result) []string {
	switch {
	case c.program.Decode != nil:
		return r.Rules.DescribeDecoding()
	case c.Size() == 1 || !c.hasFormed.Load():
		return nil
	case c.program.HasNativeClient:
		return []string{"the messages between the servers were not checked, because that needs a decoder in Go"}
	}
	return []string{"the messages between the servers were not checked, because Program.Decode is not set"}
}
