package cluster

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/raftcheck/raftcheck/internal/base/bubble"
	"github.com/raftcheck/raftcheck/internal/check/record"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A fakeCluster has replicas that share a log in memory, and only send each other its length. The first
// replica that is running is the leader. So most tests of this package do not depend on a Raft.
type fakeCluster struct {
	mu   sync.Mutex
	up   []bool
	term int
	log  []any // commands, configurations, and messages for the apply channel
	ends []int // by replica, up to which index it knows the log
	// change returns the entries for a requested change of the members.
	change func(to raftiface.Membership) []any
}

// fakeImplementation returns an implementation whose replicas are a fakeCluster.
func fakeImplementation() raftiface.Implementation {
	cluster := &fakeCluster{}
	return raftiface.Implementation{
		Name:     "fake",
		Make:     func(env raftiface.Env) (raftiface.Raft, error) { return cluster.newRaft(env), nil },
		Features: raftiface.Features{Snapshots: true},
	}
}

type fakeRaft struct {
	cluster *fakeCluster
	env     raftiface.Env
	killed  chan struct{}
}

func (c *fakeCluster) newRaft(env raftiface.Env) *fakeRaft {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Contains(c.up, true) && env.Persister.RaftStateSize() == 0 { // another run
		c.up = make([]bool, len(env.Peers))
		c.ends = make([]int, len(env.Peers))
		c.term = 0
		c.log = nil
	}
	c.up[env.Me] = true
	c.term++
	p := &fakeRaft{c, env, make(chan struct{})}
	go p.deliver()
	return p
}

// isLeaderLocked reports whether a replica is the leader.
func (c *fakeCluster) isLeaderLocked(me int) bool {
	for i, up := range c.up {
		if up {
			return i == me
		}
	}
	return false
}

// deliver delivers the log after the latest snapshot. Each replica uses its own instants.
func (p *fakeRaft) deliver() {
	service, err := restore(p.env.Persister.ReadSnapshot())
	if err != nil {
		panic(err)
	}
	for next := service.applied + 1; ; {
		time.Sleep(20*time.Millisecond + time.Duration(p.env.Me)*time.Microsecond)
		for _, msg := range p.exchange(next) {
			if msg.SnapshotValid {
				time.Sleep(time.Millisecond) // until the service has taken a snapshot
				msg.Snapshot = p.env.Persister.ReadSnapshot()
			}
			select {
			case p.env.ApplyCh <- msg:
				next++
			case <-p.killed:
				return
			}
		}
		if p.isKilled() {
			return
		}
	}
}

// exchange sends the length of the log, and returns the known messages from an index on.
func (p *fakeRaft) exchange(index int) (msgs []raftiface.ApplyMsg) {
	c := p.cluster
	c.mu.Lock()
	end := c.ends[p.env.Me]
	c.mu.Unlock()
	for i, peer := range p.env.Peers {
		if i != p.env.Me {
			peer.Send("fakeRaft.Know", &end)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := index; i <= end; i++ {
		switch entry := c.log[i-1].(type) {
		case raftiface.Membership:
			msgs = append(msgs, raftiface.ApplyMsg{MembershipValid: true, Membership: entry, MembershipIndex: i})
		case raftiface.ApplyMsg:
			msgs = append(msgs, entry)
		default:
			msgs = append(msgs, raftiface.ApplyMsg{CommandValid: true, Command: entry, CommandIndex: i})
		}
	}
	return msgs
}

func (p *fakeRaft) Start(command any) (index, term int, isLeader bool) {
	p.cluster.mu.Lock()
	defer p.cluster.mu.Unlock()
	if !p.cluster.isLeaderLocked(p.env.Me) {
		return 0, p.cluster.term, false
	}
	p.cluster.log = append(p.cluster.log, command)
	p.cluster.ends[p.env.Me] = len(p.cluster.log)
	p.env.Persister.Save([]byte("state"), p.env.Persister.ReadSnapshot())
	return len(p.cluster.log), p.cluster.term, true
}

// ChangeMembership implements [raftiface.MembershipChanger].
func (p *fakeRaft) ChangeMembership(to raftiface.Membership) bool {
	p.cluster.mu.Lock()
	defer p.cluster.mu.Unlock()
	if !p.cluster.isLeaderLocked(p.env.Me) {
		return false
	}
	p.cluster.log = append(p.cluster.log, p.cluster.change(to)...)
	p.cluster.ends[p.env.Me] = len(p.cluster.log)
	return true
}

func (p *fakeRaft) GetState() (term int, isLeader bool) {
	p.cluster.mu.Lock()
	defer p.cluster.mu.Unlock()
	return p.cluster.term, p.cluster.isLeaderLocked(p.env.Me)
}

func (p *fakeRaft) Snapshot(index int, snapshot []byte) {
	p.env.Persister.Save([]byte("state"), snapshot)
}

func (p *fakeRaft) Kill() {
	p.cluster.mu.Lock()
	defer p.cluster.mu.Unlock()
	if !p.isKilled() {
		close(p.killed)
		p.cluster.up[p.env.Me] = false
		p.cluster.term++
	}
}

// Receivers implements [raftiface.Wrapper] for types that embed a fakeRaft.
func (p *fakeRaft) Receivers() []any { return []any{p} }

// Know handles the length of the log that another replica knows.
func (p *fakeRaft) Know(end *int) {
	p.cluster.mu.Lock()
	defer p.cluster.mu.Unlock()
	p.cluster.ends[p.env.Me] = max(p.cluster.ends[p.env.Me], *end)
}

// fakeWithMembers returns a fake implementation with the feature Membership. change returns the
// entries for a requested change.
func fakeWithMembers(change func(to raftiface.Membership) []any) raftiface.Implementation {
	cluster := &fakeCluster{change: change}
	impl := fakeImplementation()
	impl.Make = func(env raftiface.Env) (raftiface.Raft, error) { return cluster.newRaft(env), nil }
	impl.Features.Membership = true
	return impl
}

// runFake runs a scenario with a fakeCluster.
func runFake(t *testing.T, scenario func(c *Cluster)) *record.Result {
	return Run(t, configFor(fakeImplementation()), 0, scenario)
}

func configFor(impl raftiface.Implementation) sim.Config {
	limits := bubble.Limits{Timeout: time.Minute, Memory: 2048}
	return sim.Config{Implementation: impl, Replicas: 3, Seed: 1, Limits: limits}
}

func (p *fakeRaft) isKilled() bool {
	select {
	case <-p.killed:
		return true
	default:
		return false
	}
}
