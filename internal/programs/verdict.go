package programs

import (
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/rules"
)

// withholdVerdict changes a result that the simulation may have caused: a pass without the faults that the scenario
// asked for, or a failure after the program has reached a limit. The rules are the same for Main and for Command.
func (c *Programs) withholdVerdict(r *rules.Result) {
	f := r.Failure
	if f == nil || f.Property.Class() == rules.Cost {
		if missed := c.machines.MissedPowerLoss(); missed != "" {
			what := "raftcheck could not inject a power loss, and only killed the server: " + missed
			r.Failure = &rules.Failure{Property: rules.Unsimulated, At: r.Virtual, What: []string{what}}
		}
		return
	}

	isOfSanitizer := f.Property == rules.NoRace || f.Property == rules.NoSanitizerReport
	if isOfSanitizer || f.Property.Class() == rules.NoVerdict && f.Property != rules.ContractProgram || f.External {
		return
	}

	if advice := c.explainCertificate(); advice != "" {
		r.Failure = reclassified(f, rules.ContractProgram, []string{advice})
		return
	}

	// An unsupported syscall can stop a correct server, but only lost data can make it give a wrong answer.
	limits := c.machines.LostScratch(r.Moment())
	if !isWrongAnswer(f) {
		limits = append(limits, c.machines.Lacks(c.hasFormed.Load() || f.Property == rules.ContractProgram)...)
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

// untimelyCertificate matches how the TLS libraries of Go, C, Java, Erlang and Rust reject the dates of a certificate.
var untimelyCertificate = regexp.MustCompile(
	`(?i)cert(ificate)?[ _:(]*(has |is )?(expired|not ?yet ?valid|not ?valid ?yet)|validity check failed`)

// explainCertificate returns advice if the cluster has never worked, and a server or the client has complained that a
// certificate is not valid on the simulated date. Otherwise it returns "".
func (c *Programs) explainCertificate() string {
	if c.hasFormed.Load() {
		return ""
	}

	lines := c.requests.log.lines()
	for _, e := range c.requests.errors {
		lines = append(lines, line{e.last, e.text})
	}
	for _, s := range c.servers {
		lines = append(lines, s.log.lines()...)
	}

	for _, l := range lines {
		if untimelyCertificate.MatchString(l.text) {
			day := c.config.Date.Format(time.DateOnly)
			return fmt.Sprintf("the simulated clocks start on %s, and a certificate was rejected: %q. Choose a day on "+
				"which it is valid with -date (-raft.date for go test)", day, shorten(l.text))
		}
	}
	return ""
}
