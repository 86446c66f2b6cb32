package probe

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/linux/programs/servers"
	"github.com/raftcheck/raftcheck/internal/linux/programs/workload"
	"github.com/raftcheck/raftcheck/internal/sim"
)

// FailLiveness fails the run because the cluster does not answer. It does not return.
func (p *Prober) FailLiveness(format string, args ...any) {
	f := p.diagnoseLiveness(format, args...)
	p.sim.FailWith(f)
}

// diagnoseLiveness returns the failure of a cluster that does not answer, with the servers' stacks and the likely
// causes. If a server has not recovered from a crash, it fails the run with that more specific failure instead.
func (p *Prober) diagnoseLiveness(format string, args ...any) outcome.Failure {
	var stacks strings.Builder
	for _, s := range p.cluster.Servers {
		p.cluster.ReportFailedRecovery(s)
		p.sim.Step()
		fmt.Fprintf(&stacks, "server %d:\n%s\n", s.ID, s.Machine.Stacks())
	}
	p.sim.Step()

	f := p.sim.Failure(outcome.ServiceLiveness, sim.Sprintf(format, args...))
	f.Detail += stacks.String()
	f.Causes = append(f.Causes, p.describeCrashLoops()...)

	since := p.sim.Now() - p.timeout()/2 // Errors early in the wait may still be due to the faults.
	f.Causes = append(f.Causes, p.faults.DescribeSetbacks(since)...)
	f.Causes = append(f.Causes, p.describeErrors(since))
	if sockets := p.describeSockets(since); sockets != "" {
		f.Causes = append(f.Causes, sockets)
	}
	if !p.cluster.HasFormed() {
		f.Causes = append(f.Causes, p.cluster.Servers[0].DescribeStart())
		if p.sim.Size() == 1 {
			f.Causes = append(f.Causes, "this run has one server. If the program needs more, set "+
				p.cluster.Program.NameOf("Program.Sizes"))
		}
	}

	// The servers are not to blame if they have had no chance to answer.
	if mismatch := p.describePortMismatch(); mismatch != "" {
		f.Property = outcome.ContractProgram
		f.What = append(f.What, mismatch)
	} else if reason := p.describeStuckClient(since); reason != "" {
		f.Property = outcome.ClientError
		f.What = append(f.What, reason)
	}
	return f
}

// describeCrashLoops lists the servers that exit soon after each start.
func (p *Prober) describeCrashLoops() (causes []string) {
	for i, s := range p.cluster.Servers {
		status := s.Status()
		exits := status.QuickExits
		startedRecently := p.sim.Now()-status.StartedAt < 2*servers.RestartDelay(exits)
		if exits > 1 && startedRecently {
			causes = append(causes, fmt.Sprintf("server %d exited after each of its last %d starts", i, exits))
		}
	}
	return causes
}

// describeSockets says where the servers listen, and which connections were refused since a time.
func (p *Prober) describeSockets(since time.Duration) string {
	var lines []string
	for i, s := range p.cluster.Servers {
		if p.sim.IsUp(i) {
			lines = append(lines, fmt.Sprintf("server %d %s", i, s.Machine.DescribeListeners()))
		}
	}
	refusals := p.cluster.Machines.DescribeRefusals(since)
	return strings.Join(slices.Concat(refusals[:min(len(refusals), maxListedErrors)], lines), "\n")
}

// describePortMismatch returns "" unless the servers keep running, and have never listened on a port that the client
// dials.
func (p *Prober) describePortMismatch() string {
	if p.cluster.WasReachedByClient() || p.cluster.Stats().RestartedOnExit {
		return ""
	}

	dialed, opened := p.cluster.Machines.Ports()
	isOpened := func(port uint16) bool { return slices.Contains(opened, port) }
	if len(dialed) == 0 || len(opened) == 0 || slices.ContainsFunc(dialed, isOpened) {
		return ""
	}
	return fmt.Sprintf("the client dials the ports %v, but the servers have only listened on %v. Either the client "+
		"has the wrong port, or the servers never got far enough to open it", dialed, opened)
}

// describeStuckClient returns "" unless the user's client has stopped trying, although a server might have answered.
func (p *Prober) describeStuckClient(since time.Duration) string {
	members := p.cluster.MemberIDs()
	if !slices.ContainsFunc(members, p.isListening) {
		return ""
	}
	if silence := p.clientErrors().Silence(); silence != "" {
		return silence
	}
	if !slices.ContainsFunc(members, p.mayBeServing) { // A correct client may back off from a dead cluster.
		return ""
	}

	isRecent := func(e workload.ErrorEntry) bool { return e.LastAt > since }
	lastAttempt := max(p.cluster.ClientSentAt(), p.cluster.Machines.ClientDialedAt())
	if lastAttempt >= since || !slices.ContainsFunc(p.clientErrors().All(), isRecent) {
		return ""
	}
	return fmt.Sprintf("the client has returned errors without sending anything to a server since %.3fs",
		since.Seconds())
}

func (p *Prober) isListening(server int) bool {
	return !p.cluster.Servers[server].Machine.IsClosedToClients()
}

// mayBeServing reports whether a server might answer a client that asked. It is false if the port is closed, or if the
// server got requests while the run waited for it, and sent nothing back.
func (p *Prober) mayBeServing(server int) bool {
	if !p.isListening(server) {
		return false
	}
	if !p.cluster.HasFormed() { // Until the cluster has answered once, the client's requests may be incomplete.
		return true
	}

	status := p.cluster.Servers[server].Status()
	waitBegan := p.sim.Now() - p.timeout()
	ignoredRequests := status.ClientDataAt >= waitBegan && status.RepliedAt < waitBegan
	return !ignoredRequests
}
