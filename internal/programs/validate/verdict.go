package validate

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/raftcheck/raftcheck/internal/programs/logs"
	"github.com/raftcheck/raftcheck/internal/programs/servers"
	"github.com/raftcheck/raftcheck/internal/rules"
)

// withholdVerdict changes a result that the simulation may have caused: a pass without the faults that the scenario
// asked for, or a failure after the program has reached a limit. The rules are the same for Main and for Command.
func (v *Validator) withholdVerdict(r *rules.Result) {
	f := r.Failure
	if f == nil || f.Property.Class() == rules.Performance {
		if missed := v.cluster.Machines.MissedPowerLoss(); missed != "" {
			what := "raftcheck could not inject a power loss, and only killed the server: " + missed
			r.Failure = &rules.Failure{Property: rules.Unsimulated, At: r.Virtual, What: []string{what}}
		}
		return
	}

	isSanitizerReport := f.Property == rules.NoRace || f.Property == rules.NoSanitizerReport
	blamesTest := f.Property == rules.ContractProgram || f.Property == rules.ClientError
	blamesNobody := f.Property.Class() == rules.NoVerdict && !blamesTest
	if isSanitizerReport || blamesNobody || f.External {
		return
	}

	if advice := v.explainCertificate(); advice != "" {
		r.Failure = reclassified(f, rules.ContractProgram, []string{advice})
		return
	}
	if v.findAtStart(mentionOfTLS) != "" {
		f.Context = append(f.Context, v.adviseDate("a certificate must be valid then"))
	}
	if f.Property == rules.ClientError {
		return
	}

	if limits := v.simulationLimits(r); len(limits) > 0 {
		r.Failure = reclassified(f, rules.Unsimulated, limits)
	}
}

// simulationLimits returns the differences from a real machine that may have caused the failure of a result.
func (v *Validator) simulationLimits(r *rules.Result) []string {
	f := r.Failure
	machines := v.cluster.Machines

	// An unsupported syscall can stop a correct server, but only lost data can make it give a wrong answer.
	limits := machines.LostScratch(r.FailureTime())
	if isWrongAnswer(f) {
		return limits
	}

	limits = append(limits, machines.SuspectLimits(v.cluster.HasFormed() || f.Property == rules.ContractProgram)...)
	if len(limits) == 0 && unsupportedSyscall.MatchString(f.Quote) {
		limits = machines.Limits() // A recovery may need a syscall that the first start could do without.
	}
	if line := v.findAtStart(unsupportedFamily); line != "" {
		limits = append(limits, fmt.Sprintf("simulated machines have no IPv6, and the program reported: %q", line))
	}
	return limits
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

// blameLimit changes the failure of a run that the watchdog has abandoned. The watchdog sees only raftcheck's own
// process, in which no code of the servers runs.
func (v *Validator) blameLimit(r *rules.Result) {
	f := r.Failure
	if f.Property != rules.ContractStuck && f.Property != rules.ContractMemory {
		return
	}

	r.Failure = &rules.Failure{Property: rules.ResourceLimit, At: f.At, What: f.What, Detail: f.Detail, External: true}
	if f.Property == rules.ContractStuck {
		r.Failure.Causes = []string{v.cluster.Machines.DescribeBusiest(f.At), servers.RaiseTimeoutAdvice}
	}
}

// unsupportedSyscall matches the text of ENOSYS.
var unsupportedSyscall = regexp.MustCompile(`(?i)function not implemented|ENOSYS`)

// unsupportedFamily matches the text of EAFNOSUPPORT, and Java's words for it.
var unsupportedFamily = regexp.MustCompile(`(?i)address family not supported|EAFNOSUPPORT|protocol family unavailable`)

// findAtStart returns the first error of the client or line of a log that matches a pattern. It returns "" if there is
// none, or if the cluster has formed anyway.
func (v *Validator) findAtStart(pattern *regexp.Regexp) string {
	if v.cluster.HasFormed() {
		return ""
	}

	lines := append(v.workload.Process.Log.All(), errorTexts(v.clientErrors().All())...)
	for _, s := range v.cluster.Servers {
		lines = append(lines, s.Log.All()...)
	}

	if i := slices.IndexFunc(lines, pattern.MatchString); i >= 0 {
		return logs.Truncate(lines[i])
	}
	return ""
}
