package probe

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/linux/machine"
	"github.com/raftcheck/raftcheck/internal/linux/programs/workload"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/labrpc"
)

const (
	// maxSilenced is how many connections a probe silences. Programs have a few for each peer, such as one for
	// heartbeats and one for entries.
	maxSilenced = 4
	// maxDeadline is the longest time that a program's own deadlines or pings may need to detect a silent connection.
	// Without them, Linux needs a quarter of an hour if data is in flight, and otherwise waits forever.
	maxDeadline = 5 * time.Minute
)

// checkReconnects checks [scenario.Reconnects]. It leaves only a bare majority, so that the cluster cannot work around
// a silent connection, and then silences one connection after the other.
func (p *Prober) checkReconnects(client *workload.Client) {
	members := p.cluster.MemberIDs()
	p.sim.Rand.Shuffle(len(members), reflect.Swapper(members))
	spare := max(0, p.cluster.FaultTolerance())
	minority := slices.Sorted(slices.Values(members[:spare]))
	majority := slices.Sorted(slices.Values(members[spare:]))

	p.awaitFullQuorum(client)
	p.sim.Separate(minority)
	p.changeClientLinks(minority, (*labrpc.Link).Cut)
	if _, unmet := p.awaitService(client, majority, nil); unmet != "" {
		p.sim.FailWith(p.diagnoseMajority(majority, minority, unmet))
	}

	p.sim.Step()
	connections := p.cluster.Machines.ConnectionsAmong(majority)
	for _, connection := range connections[:min(len(connections), maxSilenced)] {
		p.checkAvailableDespite(client, connection, majority)
	}

	p.changeClientLinks(minority, (*labrpc.Link).Heal)
	p.sim.Separate(nil)
	p.awaitRecovery(client)
}

// checkAvailableDespite silences a connection, and requires that some servers accept writes again.
func (p *Prober) checkAvailableDespite(client *workload.Client, connection machine.Connection, servers []int) {
	isInjected := false
	wasOpen := false
	p.sim.Inject("silence", nil, fmt.Sprintf("one %v goes silent", connection), func() {
		isInjected = true
		wasOpen = connection.Silence()
	})
	if wasOpen {
		p.sim.CountFault()
		p.awaitReconnect(client, connection, servers)
		p.sim.CountGuarantee(scenario.Reconnects)
	}
	if isInjected { // Otherwise a connection that was idle so far could stall a later check, which allows less time.
		p.sim.Step()
		p.sim.Note("the silent connection is reset")
		connection.Reset()
	}
}

// awaitReconnect waits for writes while a connection is silent. Raft does not say how soon a server must give up a
// connection, so a long deadline or TCP keep-alive only causes a performance warning.
func (p *Prober) awaitReconnect(client *workload.Client, connection machine.Connection, servers []int) {
	begin := p.sim.Now()
	_, unmet := p.awaitWrites(client, servers)
	if unmet == "" {
		return
	}

	describe := func() string {
		return fmt.Sprintf("none of the servers %v %s within %v after one %v went silent. They are a majority, "+
			"and all other connections between them work, including new ones",
			servers, unmet, (p.sim.Now() - begin).Round(time.Second), connection)
	}
	warning := describe()
	p.workload.PauseClients()
	p.sim.Note("keep-alive and TCP_USER_TIMEOUT expire early on the silent connection")
	for unmet != "" {
		p.sim.Step()
		stillOpen := connection.ExpireTimeouts()
		if p.sim.Now()-begin > maxDeadline+2*p.timeout() {
			f := p.diagnoseLiveness("%s", describe())
			for _, server := range stillOpen {
				f.What = append(f.What, fmt.Sprintf(
					"server %d still has this connection open, without TCP keep-alive. "+
						"Give each request a deadline, and dial again when it expires", server))
			}
			p.sim.FailWith(f)
		}
		_, unmet = p.awaitWrites(client, servers)
	}
	p.workload.ResumeClients()
	p.sim.WarnSlow([]string{warning,
		"a deadline for each request ends such an outage sooner. With TCP keep-alive alone, it lasts up to 15 minutes"})
}
