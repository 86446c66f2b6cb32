package hashicorpraft

import (
	"slices"
	"strconv"

	"github.com/hashicorp/raft"

	"github.com/raftcheck/raftcheck/raftiface"
)

// bootstrapIndex is the index of Env.Members in every log. For the library it is a normal entry.
// The service already knows Env.Members, so it does not receive the entry.
const bootstrapIndex = 1

// members is a configuration and its index in the log. The zero value means no configuration.
type members struct {
	index   uint64
	servers raft.Configuration
}

// ChangeMembership implements [raftiface.MembershipChanger]. If another change is not committed
// yet, the library would wait. The adapter sets a short timeout, so that the library accepts the
// change at once or refuses it. The change starts from the latest configuration, committed or not.
func (r *Raft) ChangeMembership(to raftiface.Membership) bool {
	from := r.latestMembers()
	replica, ok := soleDifference(membershipOf(from.servers), to)
	if !ok || from.index == 0 {
		return false
	}
	placed, ok := r.starts.beginChange()
	if !ok {
		return false
	}
	defer r.starts.end(changeMark)
	future := r.request(replica, from, to)
	_, ok = r.placeOf(placed, func() error { return r.await(future) })
	if !ok {
		r.noteUnstoredMembers(from)
	}
	return ok
}

// latestMembers returns the last configuration in the log, or else the applied one. The library's GetConfiguration
// lacks the index, and may return an older configuration; see [snapshotRevertsMembers].
func (r *Raft) latestMembers() members {
	saved := r.node.disk.read()
	applied := r.fsm.members()
	covered := applied.index
	if saved.meta != nil { // Trailing logs may conflict with an installed snapshot; see [truncatesAtTrailingLog].
		covered = max(covered, saved.meta.Index)
	}

	for _, index := range slices.Backward(saved.log.indexes) {
		if index <= covered {
			break
		}
		var entry raft.Log
		err := saved.log.get(index, &entry)
		if err == nil && entry.Type == raft.LogConfiguration {
			return members{index, raft.DecodeConfiguration(entry.Data)}
		}
	}
	return applied
}

// request asks the library to change the membership of one replica.
func (r *Raft) request(replica int, from members, to raftiface.Membership) raft.IndexFuture {
	address := serverAddress(replica)
	id := raft.ServerID(address)
	switch {
	case to.Votes(replica):
		return r.raft.AddVoter(id, address, from.index, startTimeout)
	case !to.Has(replica):
		return r.raft.RemoveServer(id, from.index, startTimeout)
	case membershipOf(from.servers).Votes(replica):
		return r.raft.DemoteVoter(id, from.index, startTimeout)
	}
	return r.raft.AddNonvoter(id, address, from.index, startTimeout)
}

// soleDifference returns the only replica whose membership differs. It returns false if there is
// not exactly one.
func soleDifference(from, to raftiface.Membership) (replica int, ok bool) {
	if to.Joint() {
		return 0, false
	}
	both := slices.Concat(from.Members(), to.Members())
	slices.Sort(both)
	both = slices.DeleteFunc(slices.Compact(both), func(i int) bool {
		return from.Votes(i) == to.Votes(i) && from.Has(i) == to.Has(i)
	})
	if len(both) != 1 {
		return 0, false
	}
	return both[0], true
}

// membershipOf converts a configuration of the library.
func membershipOf(c raft.Configuration) (m raftiface.Membership) {
	for _, server := range c.Servers {
		replica, err := strconv.Atoi(string(server.ID))
		if err != nil {
			panic("hashicorpraft: the configuration has a server whose ID is not a " +
				"replica number: " + string(server.ID))
		}
		if server.Suffrage == raft.Voter {
			m.Voters = append(m.Voters, replica)
		} else {
			m.Learners = append(m.Learners, replica)
		}
	}
	slices.Sort(m.Voters)
	slices.Sort(m.Learners)
	return m
}

// configurationOf is the inverse of membershipOf, for configurations that are not joint.
func configurationOf(m raftiface.Membership) (c raft.Configuration) {
	for _, replica := range m.Members() {
		suffrage := raft.Nonvoter
		if m.Votes(replica) {
			suffrage = raft.Voter
		}
		c.Servers = append(c.Servers,
			raft.Server{Suffrage: suffrage, ID: raft.ServerID(serverAddress(replica)), Address: serverAddress(replica)})
	}
	return c
}
