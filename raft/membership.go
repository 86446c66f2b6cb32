package raft

import (
	"encoding/gob"
	"fmt"
	"math/bits"

	"github.com/raftcheck/raftcheck/raftiface"
)

// Log entries define which servers are members. A server uses the latest configuration
// in its log, whether or not it is committed (§6). A single voter is added or
// removed in one step, because any majorities of the old and the new configuration
// overlap (thesis, section 4.1). For larger changes the leader first appends a
// joint configuration. Decisions then need a majority of the old voters and one of
// the new voters.
//
// A removed server may not know that it was removed, and start elections. With
// pre-votes it does not depose the leader: servers that hear from a leader reject
// it.

var _ raftiface.MembershipChanger = (*Raft)(nil)

// maxServers is the largest cluster size if members can change.
const maxServers = 64

// Configuration is the command of an entry that changes the members. Each field is
// a set of servers: bit i stands for server i.
type Configuration struct {
	Voters   uint64 // C_new in a joint configuration
	Outgoing uint64 // C_old in a joint configuration, empty otherwise
	Learners uint64 // in a joint configuration this includes outgoing voters that become learners
}

func init() { gob.Register(Configuration{}) }

// membership is the part of a server's state that describes the members.
type membership struct {
	members      raftiface.Membership // current configuration; all servers if members cannot change
	membersIndex int                  // index of its entry, or log.base if it comes from the snapshot
	baseConfig   Configuration        // configuration at log.base; without a snapshot the initial one
}

// configuration converts m to the form that is stored in the log.
func configuration(m raftiface.Membership) Configuration {
	return Configuration{Voters: set(m.Voters), Outgoing: set(m.Outgoing), Learners: set(m.Learners)}
}

// membership converts c to the form that the service and the suites use.
func (c Configuration) membership() raftiface.Membership {
	return raftiface.Membership{
		Voters:   list(c.Voters),
		Outgoing: list(c.Outgoing),
		Learners: list(c.Learners &^ c.Outgoing),
	}
}

func (c Configuration) String() string { return c.membership().String() }

// next returns the configuration that follows a joint one.
func (c Configuration) next() Configuration {
	return Configuration{Voters: c.Voters, Learners: c.Learners}
}

// validate returns an error if c is not a valid configuration for a cluster of the
// given size.
func (c Configuration) validate(servers int) error {
	if err := c.membership().Validate(servers); err != nil {
		return err
	}
	return c.next().membership().Validate(servers)
}

func set(servers []int) (s uint64) {
	for _, server := range servers {
		s |= 1 << server
	}
	return s
}

func list(s uint64) (servers []int) {
	for ; s != 0; s &= s - 1 {
		servers = append(servers, bits.TrailingZeros64(s))
	}
	return servers
}

// initMembers sets the configuration of a server that starts. It is called after
// restore.
func (r *Raft) initMembers(env raftiface.Env) error {
	if !r.features.Membership {
		r.members = raftiface.AllVoters(len(r.peers))
		return nil
	}
	if len(r.peers) > maxServers {
		return fmt.Errorf("raft: Env.Peers has %d servers; a cluster whose members can change has at most %d",
			len(r.peers), maxServers)
	}
	if err := env.Members.Validate(len(r.peers)); err != nil {
		return fmt.Errorf("raft: Env.Members: %w", err)
	}
	if r.baseConfig == (Configuration{}) {
		r.baseConfig = configuration(env.Members)
	}
	r.updateMembers()
	return nil
}

// updateMembers switches to the latest configuration in the log. It is called
// whenever the log has changed, because a configuration may have been added or
// removed.
func (r *Raft) updateMembers() {
	if r.features.Membership {
		index, c := r.configurationAt(r.log.lastIndex())
		r.membersIndex, r.members = index, c.membership()
	}
}

// configurationAt returns the latest configuration up to index, and the index of
// its entry. Requires index ≥ log.base.
func (r *Raft) configurationAt(index int) (int, Configuration) {
	for ; index > r.log.base; index-- {
		if c, ok := r.log.entry(index).Command.(Configuration); ok {
			return index, c
		}
	}
	return index, r.baseConfig
}

// canCampaign reports whether this server may start an election. Voters may. So may
// a server that the latest configuration removes as a voter, until it knows that
// this configuration is committed. The cluster may need its vote to commit the
// change (thesis, section 4.2.2). The previous configuration is committed, because
// there is only one change at a time.
func (r *Raft) canCampaign() bool {
	if r.members.Votes(r.me) || r.membersIndex <= r.commitIndex {
		return r.members.Votes(r.me)
	}
	_, before := r.configurationAt(r.membersIndex - 1)
	return before.membership().Votes(r.me)
}

// storedByVoters is storedByQuorum for clusters whose members change. A leader that
// is not a voter does not count itself.
func (r *Raft) storedByVoters() (index int) {
	stored := func(server int) int {
		if server == r.me {
			return r.log.lastIndex()
		}
		return r.progress[server].matchIndex
	}
	for _, voter := range r.members.Members() {
		last := stored(voter)
		if last > index && r.members.Quorum(func(server int) bool { return stored(server) >= last }) {
			index = last
		}
	}
	return index
}

// ChangeMembership implements [raftiface.MembershipChanger]. A new leader does not
// know whether a change by an earlier leader is still in progress. So it refuses
// until an entry of its own term is committed.
func (r *Raft) ChangeMembership(to raftiface.Membership) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.role != leader || r.isTransferring() || r.log.term(r.commitIndex) != r.currentTerm ||
		r.membersIndex > r.commitIndex {
		return false
	}
	if to.Joint() || to.Validate(len(r.peers)) != nil {
		return false
	}
	next, voters := configuration(to), set(r.members.Voters)
	if bits.OnesCount64(next.Voters^voters) > 1 {
		next.Outgoing = voters
	}
	r.appendConfiguration(next)
	return true
}

// appendConfiguration appends a configuration to the log. It starts to replicate to
// added members and stops replicating to removed ones.
func (r *Raft) appendConfiguration(c Configuration) {
	before := r.members
	r.log.append(LogEntry{Term: r.currentTerm, Command: c})
	r.persist()
	r.logf("term %d: %v from index %d on", r.currentTerm, r.members, r.membersIndex)
	for _, peer := range before.Members() {
		if peer != r.me && !r.members.Has(peer) {
			r.progress[peer].heartbeat.stop()
		}
	}
	for peer := range r.others() {
		if !before.Has(peer) {
			r.progress[peer] = r.newProgress(peer)
			r.sendHeartbeat(peer)
		}
		r.replicate(peer)
	}
	r.answerReads() // this server may be the only voter
	r.advanceCommitIndex()
}

// finishMembershipChange takes the next step once the latest configuration is
// committed. A joint configuration is followed by C_new. A leader that is not a
// voter in C_new steps down.
func (r *Raft) finishMembershipChange() {
	switch {
	case r.membersIndex > r.commitIndex:
	case r.members.Joint():
		_, c := r.configurationAt(r.membersIndex)
		r.appendConfiguration(c.next())
	case !r.members.Votes(r.me):
		r.becomeFollower(r.currentTerm)
	}
}

// isLeaderOf reports whether this server is the leader and peer is a member. Either
// can change when an entry is committed.
func (r *Raft) isLeaderOf(peer int) bool { return r.role == leader && r.members.Has(peer) }
