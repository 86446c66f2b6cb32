package raftiface

import (
	"fmt"
	"slices"
)

// A Membership is a configuration of a cluster (section 6): the members and their
// roles. The numbers are indexes of [Env.Peers]. Each list is in ascending order
// without duplicates.
type Membership struct {
	// Voters elect leaders and count towards quorums.
	Voters []int
	// Learners receive the log, but do not start elections and do not count towards
	// quorums (thesis, section 4.2.1). A learner must not be in Voters or Outgoing.
	Learners []int
	// Outgoing is only set in a joint configuration. It lists the voters of the old
	// configuration. Elections and commits then need a majority of Voters and a
	// majority of Outgoing. A replica can be in both.
	Outgoing []int
}

// AllVoters returns the configuration in which all of the given number of replicas
// vote. Clusters whose members cannot change always have it.
func AllVoters(replicas int) (m Membership) {
	for i := range replicas {
		m.Voters = append(m.Voters, i)
	}
	return m
}

// Joint reports whether m is a joint configuration.
func (m Membership) Joint() bool { return len(m.Outgoing) > 0 }

// Votes reports whether a replica is a voter in m.
func (m Membership) Votes(replica int) bool {
	return slices.Contains(m.Voters, replica) || slices.Contains(m.Outgoing, replica)
}

// Has reports whether a replica is a member, either as a voter or as a learner.
func (m Membership) Has(replica int) bool {
	return m.Votes(replica) || slices.Contains(m.Learners, replica)
}

// Members returns all members in ascending order.
func (m Membership) Members() []int {
	all := slices.Concat(m.Voters, m.Outgoing, m.Learners)
	slices.Sort(all)
	return slices.Compact(all)
}

// Without returns m without a replica. The result is not joint.
func (m Membership) Without(replica int) Membership {
	remove := func(list []int) []int {
		return slices.DeleteFunc(slices.Clone(list), func(i int) bool { return i == replica })
	}
	return Membership{Voters: remove(m.Voters), Learners: remove(m.Learners)}
}

// WithVoter returns m with a replica as a voter. The result is not joint.
func (m Membership) WithVoter(replica int) Membership {
	m = m.Without(replica)
	m.Voters = append(m.Voters, replica)
	slices.Sort(m.Voters)
	return m
}

// WithLearner returns m with a replica as a learner. The result is not joint.
func (m Membership) WithLearner(replica int) Membership {
	m = m.Without(replica)
	m.Learners = append(m.Learners, replica)
	slices.Sort(m.Learners)
	return m
}

// Quorum reports whether the replicas that agree are a majority of the voters. A
// joint configuration needs a majority of both sides. Without voters there is no
// quorum.
func (m Membership) Quorum(agrees func(replica int) bool) bool {
	return majority(m.Voters, agrees) && (!m.Joint() || majority(m.Outgoing, agrees))
}

func majority(voters []int, agrees func(int) bool) bool {
	n := 0
	for _, v := range voters {
		if agrees(v) {
			n++
		}
	}
	return n > len(voters)/2
}

// Equal reports whether m and other are the same configuration.
func (m Membership) Equal(other Membership) bool {
	return slices.Equal(m.Voters, other.Voters) && slices.Equal(m.Learners, other.Learners) &&
		slices.Equal(m.Outgoing, other.Outgoing)
}

// String describes the configuration for reports.
func (m Membership) String() string {
	text := fmt.Sprintf("voters %v", m.Voters)
	if m.Joint() {
		text += fmt.Sprintf(", outgoing %v", m.Outgoing)
	}
	if len(m.Learners) > 0 {
		text += fmt.Sprintf(", learners %v", m.Learners)
	}
	return text
}

// Validate returns an error if m is not a valid configuration for a cluster with
// the given number of replicas.
func (m Membership) Validate(replicas int) error {
	for _, list := range [][]int{m.Voters, m.Learners, m.Outgoing} {
		for i, replica := range list {
			if replica < 0 || replica >= replicas || i > 0 && list[i-1] >= replica {
				return fmt.Errorf("%v: want replicas from 0 to %d in ascending order, without duplicates",
					m, replicas-1)
			}
		}
	}
	if len(m.Voters) == 0 {
		return fmt.Errorf("%v: a cluster has at least one voter", m)
	}
	for _, learner := range m.Learners {
		if m.Votes(learner) {
			return fmt.Errorf("%v: replica %d is a voter and a learner", m, learner)
		}
	}
	return nil
}

// MembershipChanger is the part of a replica that changes the cluster's
// membership (section 6; thesis, chapter 4). A Raft whose Features declare Membership
// implements it.
type MembershipChanger interface {
	// ChangeMembership asks the replica to change the cluster's configuration to
	// another one, which is not joint. It returns immediately. It returns false and
	// appends at most a no-op entry if
	//   - the replica is not the leader,
	//   - another change is in progress: its entry is in the log, and neither committed nor lost,
	//   - the implementation does not support this change (see [Features]).
	//
	// A leader may also refuse while no entry of its own term is committed, while it
	// has not applied the previous change, and during a leadership transfer. It may
	// refuse the current configuration. It may refuse to promote a learner that lags
	// behind or does not reply.
	//
	// As with Start, a true result does not guarantee a commit: the leader may be deposed before the
	// change is committed. The change is complete when a configuration that equals
	// to is delivered as an [ApplyMsg]. If the leader uses joint consensus, it
	// leaves the joint configuration without another call. So does a new leader
	// that is elected during the change.
	ChangeMembership(to Membership) (ok bool)
}
