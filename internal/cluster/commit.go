package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/clients"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
)

// scenarioKeys is the number of keys that the commands of a scenario write. With several keys, the history of
// each stays short.
const scenarioKeys = 8

// A Proposal is a command that a replica accepted.
type Proposal struct {
	// Replica accepted the command, and Start returned Index and Term.
	Replica, Index, Term int
	// Value is the unique value that the command puts.
	Value string
	text  string // the name of the command in the trace
}

// Start gives a replica a command with a new value. ok is false if the replica is not leader.
func (c *Cluster) Start(replica int) (p Proposal, ok bool) { return c.StartValue(replica, "") }

// StartValue is Start with a given value. "" stands for a new one.
func (c *Cluster) StartValue(replica int, value string) (p Proposal, ok bool) {
	c.SleepBriefly()
	return c.startNow(replica, value, 0)
}

// StartMany gives a replica n commands with new values, before any message arrives, and returns
// those that it accepted. Each command has its own instant, because Go chooses the order of the
// replica's goroutines.
func (c *Cluster) StartMany(replica, n int) (accepted []Proposal) {
	return c.StartLarge(replica, n, 0)
}

// StartLarge is StartMany for values of at least the given number of bytes.
func (c *Cluster) StartLarge(replica, n, bytes int) (accepted []Proposal) {
	c.SleepBriefly()
	for range n {
		c.Sleep(time.Nanosecond)
		if p, ok := c.startNow(replica, "", bytes); ok {
			accepted = append(accepted, p)
		}
	}
	return accepted
}

// startNow starts a command. If value is "", it gets a new one of at least the given number of bytes.
func (c *Cluster) startNow(replica int, value string, bytes int) (p Proposal, ok bool) {
	if bytes > 0 {
		c.hasLargeCommands.Store(true)
	}
	id := int(c.commands.Add(1))
	if value == "" {
		value = fmt.Sprintf("v%d", id)
		value = strings.Repeat(value, 1+bytes/len(value))
	}
	cmd := Command{id, checker.Input{Kind: checker.Put, Key: fmt.Sprintf("k%d", id%scenarioKeys), Value: value}}
	r := c.running(replica)
	if r == nil {
		return Proposal{}, false
	}
	op := c.proposer.Begin(replica, cmd.Input)
	end := func(answer clients.Answer) {
		answer.Server = replica
		c.proposer.End(op, answer)
	}
	index, term, ok := r.startCommand(op.ID, cmd, end)
	if !ok {
		end(clients.Answer{Outcome: checker.NeverHappened})
		c.StopIfFailed()
		return Proposal{}, false
	}
	c.stepIfAlone()
	c.StopIfFailed()
	p = Proposal{replica, index, term, value, c.textOf(cmd)}
	if last := c.lastProposal.Load(); last == nil || last.Term <= term {
		c.lastProposal.Store(&p)
	}
	return p, true
}

// commitTimeout is the least time that a cluster may take to commit, as in the labs.
const commitTimeout = 10 * time.Second

// Timeout returns how long a quorum without faults may take to commit a command: the time to
// elect a leader and to replicate the log. It grows with the times that the implementation
// declares.
func (c *Cluster) Timeout() time.Duration {
	return max(commitTimeout, c.ElectionTimeout()+commitTimeout/2) + c.lag()
}

// lag returns how long a leader needs that goes back by one entry for each heartbeat to find the
// end of the log of the slowest replica.
func (c *Cluster) lag() time.Duration {
	highest := rules.Ask(c.Observer(), (*rules.Checker).HighestIndex)
	return time.Duration(highest-c.leastApplied(highest)) * c.Heartbeat()
}

// leastApplied returns the index that the slowest connected replica has applied, but at most limit.
func (c *Cluster) leastApplied(limit int) int {
	for _, i := range c.AllConnected() {
		limit = min(limit, c.Applied(i))
	}
	return limit
}

// Commit starts a command with a new value and waits until at least n members have applied it. If
// a leader loses the command, Commit starts it again. It returns the index. If it takes longer
// than [Cluster.Timeout], the scenario fails, unless the slowest replica is catching up. With an
// implementation that only elects leaders, Commit waits until n replicas follow one leader, and
// returns 0.
func (c *Cluster) Commit(n int) (index int) { return c.CommitValue("", n) }

// CommitValue is Commit with a given value. "" stands for a new one.
func (c *Cluster) CommitValue(value string, n int) (index int) {
	return c.commitWithin(c.Timeout(), value, exactly(n))
}

// CommitWithin is Commit with another timeout, for networks on which a correct Raft may need more
// than ten seconds. Longer elections are added.
func (c *Cluster) CommitWithin(timeout time.Duration, n int) (index int) {
	return c.commitWithin(timeout+c.Timeout()-commitTimeout, "", exactly(n))
}

func exactly(n int) func() int { return func() int { return n } }

// commitWithin is Commit for a number of members that may change.
func (c *Cluster) commitWithin(timeout time.Duration, value string, atLeast func() int) (index int) {
	timeout = c.AfterOutage(timeout)
	if c.IsElectionsOnly() {
		c.followWithin(timeout, atLeast())
		return 0
	}
	deadline := c.NewDeadline(timeout)
	last := "no connected replica accepted it"
	var attempts []Proposal
	for !deadline.Missed() {
		p, ok := c.startOnLeader(value)
		if !ok {
			c.Sleep(5 * sim.PollEvery)
			continue
		}
		attempts = append(attempts, p)
		c.awaited.Store(int64(p.Index))
		isDecided := func() bool {
			index = c.appliedAny(attempts, atLeast())
			return index > 0 || c.mayBeLost(p)
		}
		// If requests overtake each other, a leader may search for the end of a log more than once.
		for least := c.leastApplied(p.Index); !deadline.Await(isDecided); least = c.leastApplied(p.Index) {
			if c.missing(p) != rules.CatchUpLiveness || c.leastApplied(p.Index) <= least {
				break
			}
			deadline.Renew(c.Timeout())
		}
		if index > 0 {
			return index
		}
		last = fmt.Sprintf("replica %d accepted it at index %d in term %d, and %d replicas have applied up to there",
			p.Replica, p.Index, p.Term, c.appliedOn(p.Index))
	}
	what := fmt.Sprintf("no command was applied by %d of %d replicas within %v; last attempt: %s",
		atLeast(), c.everyMember(), deadline.Total().Round(time.Millisecond), last)
	obstacles, at := c.Obstacles(), c.Now() // before the next command changes them
	states := c.describeStates(c.AllConnected())
	applied := fmt.Sprintf("connected: %v; applied up to: %s", c.AllConnected(), c.describeApplied())
	// If an entry is missing or at a wrong index, the next one shows it, and a safety property
	// fails instead.
	c.startOnLeader("")
	c.Sleep(2 * time.Second)
	f := c.Failure(c.missing(attempts...), what, states, applied)
	f.At = at // A report shows the replicas at this time.
	c.FailBecause(f, obstacles)
	return 0
}

// startOnLeader gives a command to the connected leader with the highest term.
func (c *Cluster) startOnLeader(value string) (p Proposal, ok bool) {
	leader, _ := c.newestLeader(c.AllConnected())
	if leader < 0 {
		return Proposal{}, false
	}
	return c.StartValue(leader, value)
}

// followWithin waits until n connected replicas are in the term of a connected leader.
func (c *Cluster) followWithin(timeout time.Duration, n int) {
	followed := c.Until(timeout, func() bool {
		leader, term := c.newestLeader(c.AllConnected())
		if leader < 0 {
			return false
		}
		same := 0
		for _, i := range c.AllConnected() {
			if r := c.running(i); r != nil {
				if t, _ := c.state(r); t == term {
					same++
				}
			}
		}
		return same >= n
	})
	if !followed {
		c.Fail(rules.ElectionLiveness,
			fmt.Sprintf("no leader was elected within %v with %d of %d replicas in its term", timeout, n, c.Size()),
			c.describeStates(c.AllConnected()))
	}
}

// committed returns the name of the command or configuration that was first applied at an index, or "".
func (c *Cluster) committed(index int) string {
	return rules.Ask(c.Observer(), func(c *rules.Checker) string { return c.CommandAt(index) })
}

// isCommitted reports whether a replica has applied the command of a proposal, or another one at
// its index.
func (c *Cluster) isCommitted(p Proposal) (same, other bool) {
	there := c.committed(p.Index)
	return there == p.text, there != "" && there != p.text
}

// appliedAny returns the index of a proposal that n replicas have applied, or 0.
func (c *Cluster) appliedAny(proposals []Proposal, n int) (index int) {
	for _, p := range proposals {
		if same, _ := c.isCommitted(p); same && c.appliedOn(p.Index) >= n {
			return p.Index
		}
	}
	return 0
}

// mayBeLost reports whether a proposal may never be committed: another command is at its index, the
// replica is not leader of its term anymore, or a connected replica is leader of a later term.
// Otherwise the leader must commit it without another command.
func (c *Cluster) mayBeLost(p Proposal) bool {
	if _, other := c.isCommitted(p); other {
		return true
	}
	later := func(i int) bool { s := c.LastShown(i); return s.Leader && s.Term > p.Term }
	return c.running(p.Replica) == nil || c.LastShown(p.Replica) != (rules.State{Term: p.Term, Leader: true}) ||
		slices.ContainsFunc(c.AllConnected(), later)
}

// missing returns the property that is violated if a proposal was not applied in time.
func (c *Cluster) missing(proposals ...Proposal) rules.Property {
	for _, p := range proposals {
		if same, _ := c.isCommitted(p); same {
			return rules.CatchUpLiveness
		}
	}
	return rules.CommitLiveness
}

// appliedOn returns how many members have applied up to an index.
func (c *Cluster) appliedOn(index int) (n int) {
	for _, i := range c.Members().Members() {
		if c.Applied(i) >= index {
			n++
		}
	}
	return n
}

func (c *Cluster) describeApplied() string {
	var text []string
	for i := range c.Size() {
		if c.running(i) == nil {
			text = append(text, fmt.Sprintf("replica %d down", i))
		} else {
			text = append(text, fmt.Sprintf("replica %d index %d", i, c.Applied(i)))
		}
	}
	return strings.Join(text, "; ")
}

// WaitApplied waits until n replicas have applied a proposal, and reports whether they did within
// the time. It returns false as soon as another command was applied at the index.
func (c *Cluster) WaitApplied(p Proposal, n int, within time.Duration) (applied bool) {
	c.Until(within, func() bool {
		same, other := c.isCommitted(p)
		applied = same && c.appliedOn(p.Index) >= n
		return applied || other
	})
	return applied
}

// CheckApplied waits until n replicas have applied a proposal.
func (c *Cluster) CheckApplied(p Proposal, n int) {
	if timeout := c.Timeout(); !c.WaitApplied(p, n, timeout) {
		c.Fail(c.missing(p), fmt.Sprintf("the command at index %d, which replica %d accepted in term %d, "+
			"was not applied by %d replicas within %v",
			p.Index, p.Replica, p.Term, n, timeout), "applied up to: "+c.describeApplied())
	}
}

// CheckNotApplied checks that no replica applies a proposal within the time.
func (c *Cluster) CheckNotApplied(p Proposal, within time.Duration) {
	c.Until(within, func() bool {
		if same, _ := c.isCommitted(p); same {
			now := c.Now()
			c.FailBecause(c.Failure(rules.CommitQuorum, fmt.Sprintf("the command that replica %d accepted at index "+
				"%d in term %d was applied, but that replica could not reach a quorum", p.Replica, p.Index, p.Term)),
				rules.Ask(c.Observer(), func(r *rules.Checker) rules.Explanation {
					return r.ExplainCommit(p.Replica, p.Term, p.Index, now)
				}))
		}
		return false
	})
}

// CheckNoCommit gives a command to a replica that cannot reach a quorum. If the replica accepts it, no replica
// may apply it.
func (c *Cluster) CheckNoCommit(replica int) (accepted bool) {
	p, accepted := c.Start(replica)
	if accepted {
		c.CheckNotApplied(p, c.ElectionTimeout())
	}
	return accepted
}

// CheckProgress is Check for a state that the cluster must reach. It fails the scenario with
// [rules.Progress].
func (c *Cluster) CheckProgress(ok bool, format string, args ...any) {
	c.StopIfFailed()
	if !ok {
		c.Fail(rules.Progress, fmt.Sprintf(format, args...))
	}
}
