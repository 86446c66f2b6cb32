package monitor

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// checkAutoLeave checks the configuration that results from a change. The suites check its members.
func (n *Node) checkAutoLeave(change *raftpb.ConfChangeV2, result *raftpb.ConfState) {
	isJoint := len(result.GetVotersOutgoing()) > 0
	isExplicit := change.GetTransition() == raftpb.ConfChangeTransitionJointExplicit
	n.require(result.GetAutoLeave() == (isJoint && !isExplicit), "AutoLeave follows the Transition of a change")
}

// checkNewQuorum checks that a leader counts its acknowledgements again after a membership change.
func (n *Node) checkNewQuorum(t *transition) {
	if t.changes == 0 || !t.keepsLeading() {
		return
	}

	stored := t.after.lastIndex // by a majority of each set of voters
	for _, voters := range n.Status().Config.Voters {
		var matches []uint64
		for _, m := range t.after.members {
			if _, votes := voters[m.id]; votes {
				matches = append(matches, m.Match)
			}
		}
		if len(matches) > 0 {
			slices.Sort(matches)
			stored = min(stored, matches[(len(matches)-1)/2])
		}
	}
	n.expect(t.after.GetCommit() >= stored || n.log.at(stored).term != t.after.GetTerm(),
		"a membership change commits what its new quorum has already stored")
}
