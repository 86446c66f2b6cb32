package programs

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/raftcheck/raftcheck/internal/rules"
)

// withholdVerdict changes a result that the simulation may have caused: a pass without the faults that the scenario
// asked for, or a failure after the program has reached a limit. The rules are the same for Main and for Command.
func (c *Programs) withholdVerdict(r *rules.Result) {
	f := r.Failure
	if f == nil || f.Property.Class() == rules.Performance {
		if missed := c.machines.MissedPowerLoss(); missed != "" {
			what := "raftcheck could not inject a power loss, and only killed the server: " + missed
			r.Failure = &rules.Failure{Property: rules.Unsimulated, At: r.Virtual, What: []string{what}}
		}
		return
	}

	isOfSanitizer := f.Property == rules.NoRace || f.Property == rules.NoSanitizerReport
	isOfTest := f.Property == rules.ContractProgram || f.Property == rules.ClientError
	if isOfSanitizer || f.Property.Class() == rules.NoVerdict && !isOfTest || f.External {
		return
	}

	if advice := c.explainCertificate(); advice != "" {
		r.Failure = reclassified(f, rules.ContractProgram, []string{advice})
		return
	}
	if c.findAtStart(mentionOfTLS) != "" {
		f.Context = append(f.Context, c.adviseDate("a certificate must be valid then"))
	}
	if f.Property == rules.ClientError {
		return
	}

	// An unsupported syscall can stop a correct server, but only lost data can make it give a wrong answer.
	limits := c.machines.LostScratch(r.FailureTime())
	if !isWrongAnswer(f) {
		limits = append(limits, c.machines.Lacks(c.hasFormed.Load() || f.Property == rules.ContractProgram)...)
		if len(limits) == 0 && unsupportedSyscall.MatchString(f.Quote) {
			limits = c.machines.Limits() // A recovery may need what the first start did without.
		}
		if line := c.findAtStart(unsupportedFamily); line != "" {
			limits = append(limits, fmt.Sprintf("simulated machines have no IPv6, and the program reported: %q", line))
		}
	}
	if len(limits) > 0 {
		r.Failure = reclassified(f, rules.Unsimulated, limits)
	}
}

// isWrongAnswer reports whether a server has told a client or another server something false. Two of the safety
// properties only say that a server does not start, or does not catch up.
func isWrongAnswer(f *rules.Failure) bool {
	return f.Property.Class() == rules.Safety && f.Property != rules.Recovery && f.Property != rules.EqualCopies
}

// reclassified returns a failure as one of another property, with the reasons for that as its first causes.
func reclassified(f *rules.Failure, as rules.Property, reasons []string) *rules.Failure {
	what := slices.Clone(f.What)
	if len(what) > 0 {
		what[0] = fmt.Sprintf("%s: %s", f.Property, what[0])
	}
	return &rules.Failure{
		Property: as, At: f.At, What: what, Quote: f.Quote, Detail: f.Detail,
		Causes: slices.Concat(reasons, f.Causes), Context: f.Context,
	}
}

// raiseTimeout is the advice for a run that has reached a limit on real time or CPU time.
const raiseTimeout = "virtual time hardly advances while a process works, so it must sleep when it waits for " +
	"something. If it really needs this long, raise Options.WallTimeout (wall-timeout in a YAML file)"

// failureOfLimit returns the failure of a run that has needed too much time or memory.
func (c *Programs) failureOfLimit(what string, causes ...string) rules.Failure {
	f := c.Failure(rules.ResourceLimit, what)
	f.Causes = causes
	f.External = true
	return f
}

// blameLimit changes the failure of a run that the watchdog has abandoned. The watchdog sees only raftcheck's own
// process, in which no code of the servers runs.
func (c *Programs) blameLimit(r *rules.Result) {
	f := r.Failure
	if f.Property != rules.ContractStuck && f.Property != rules.ContractMemory {
		return
	}

	r.Failure = &rules.Failure{Property: rules.ResourceLimit, At: f.At, What: f.What, Detail: f.Detail, External: true}
	if f.Property == rules.ContractStuck {
		r.Failure.Causes = []string{c.machines.DescribeBusiest(f.At), raiseTimeout}
	}
}

// unsupportedSyscall matches the text of ENOSYS.
var unsupportedSyscall = regexp.MustCompile(`(?i)function not implemented|ENOSYS`)

// unsupportedFamily matches the text of EAFNOSUPPORT, and Java's words for it.
var unsupportedFamily = regexp.MustCompile(`(?i)address family not supported|EAFNOSUPPORT|protocol family unavailable`)

// findAtStart returns the first error of the client or line of a log that matches a pattern. It returns "" if there is
// none, or if the cluster has formed anyway.
func (c *Programs) findAtStart(pattern *regexp.Regexp) string {
	if c.hasFormed.Load() {
		return ""
	}

	lines := c.requests.log.texts()
	for _, e := range c.requests.errors {
		lines = append(lines, e.text)
	}
	for _, s := range c.servers {
		lines = append(lines, s.log.texts()...)
	}

	if i := slices.IndexFunc(lines, pattern.MatchString); i >= 0 {
		return shorten(lines[i])
	}
	return ""
}
