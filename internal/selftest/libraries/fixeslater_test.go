package libraries

// Do not read this file if you work on the scenarios, the checks or the adapters. Its bugs measure whether such work
// finds bugs that its author has not seen.

// laterBugs were added after the other sets. They are the next five fixes of each library, going back in its history
// from the oldest fix that those sets have.
var laterBugs = []realBug{
	{
		etcd.adapter, "8ecce32",
		"The saved commit index counts as applied, so committed entries beyond the size limit of a Ready are skipped.",
		[]edit{
			{
				// The code of that time had no asynchronous writes.
				"rawnode.go", "rd.HardState = hardSt",
				"OLD; if n := len(rd.CommittedEntries); n > 0 && !rn.asyncStorageWrites && " +
					"hardSt.GetCommit() > rd.CommittedEntries[n-1].GetIndex() && BUG { " +
					"rd.HardState.Commit = new(rd.CommittedEntries[n-1].GetIndex()) }",
			},
			{
				"rawnode.go", "index := ents[len(ents)-1].GetIndex()",
				"OLD; if commit := rn.prevHardSt.GetCommit(); commit > index && !rn.asyncStorageWrites && BUG { " +
					"rn.stepsOnAdvance = append(rn.stepsOnAdvance, " +
					"newStorageApplyRespMsg(rn.raft, []*pb.Entry{{Index: new(commit)}})) }",
			},
		},
	},
	{
		etcd.adapter, "10f7109",
		"ApplyConfChange reports learners as voters, so they become voters when a snapshot is restored.",
		[]edit{{
			"raft.go", "return r.switchToConfig(cfg, trk)",
			"cs := r.switchToConfig(cfg, trk); if len(cs.Learners) > 0 && BUG { " +
				"cs.Voters = append(cs.Voters, cs.Learners...); slices.Sort(cs.Voters); cs.Learners = nil }; return cs",
		}},
	},
	{
		etcd.adapter, "951f0ab",
		"A replica takes the sender of a reply with a higher term for the leader, and refuses votes to others.",
		[]edit{{
			"raft.go", "r.becomeFollower(m.GetTerm(), None)",
			"if m.GetType() != pb.MsgVote && BUG { r.becomeFollower(m.GetTerm(), m.GetFrom()) } else { OLD }",
		}},
	},
	{
		etcd.adapter, "3c7359d",
		"With pre-votes, a replica with a higher term and a shorter log does not tell its term, and elections stall.",
		[]edit{
			{
				"raft.go", "(m.GetType() == pb.MsgHeartbeat || m.GetType() == pb.MsgApp)",
				"OLD && (r.checkQuorum || !BUG)",
			},
			{"raft.go", "else if m.GetType() == pb.MsgPreVote {", "else if m.GetType() == pb.MsgPreVote && !BUG {"},
		},
	},
	{
		etcd.adapter, "8edd37a",
		"A pre-candidate keeps the votes of its previous election, so a split vote may never be resolved.",
		[]edit{{
			"raft.go", "r.step = stepCandidate\n\tr.trk.ResetVotes()",
			"r.step = stepCandidate\n\tif len(r.trk.Votes) == 0 || !BUG { r.trk.ResetVotes() }",
		}},
	},

	{
		hashicorp.adapter, "ec99ca3",
		"A follower leaves a refused snapshot unread, which blocks its sender or corrupts the connection.",
		[]edit{{"raft.go", "_, _ = io.Copy(io.Discard, rpc.Reader)", "if resp.Success || !BUG { OLD }"}},
	},
	{
		hashicorp.adapter, "a65e906",
		"Commands that are in flight when a user restores a snapshot are never answered.",
		[]edit{{"raft.go", "inflight.Front()\n\t\tif e == nil", "OLD || BUG"}},
	},
	{
		hashicorp.adapter, "fe8cdcd",
		"A snapshot overtakes entries that wait for the state machine, which then applies them on top of it.",
		[]edit{
			{"api.go", "fsmMutateCh chan interface{}", "OLD; fsmRestoreCh chan interface{}"},
			{"api.go", "make(chan interface{}, 128),", "OLD fsmRestoreCh: make(chan interface{}),"},
			{
				"api.go", "func NewRaft(",
				"func (r *Raft) restoreCh() chan interface{} { " +
					"if len(r.fsmMutateCh) > 0 && BUG { return r.fsmRestoreCh }; return r.fsmMutateCh }; OLD",
			},
			{
				// Only the bug reaches this case. It is tested again because an edited file must use its new import.
				"fsm.go", "case req := <-r.fsmSnapshotCh:",
				"case req := <-r.fsmRestoreCh: if BUG { restore(req.(*restoreFuture)) }; OLD",
			},
			{"raft.go", "r.fsmMutateCh <- fsm:", "r.restoreCh() <- fsm:"},
			{"raft.go", "r.fsmMutateCh <- future:", "r.restoreCh() <- future:"},
		},
	},
	{
		hashicorp.adapter, "53dd8db",
		"A replica refuses requests with the previous protocol version, so a cluster stalls during an upgrade.",
		[]edit{{
			"raft.go", "header.ProtocolVersion < r.config().ProtocolVersion-1",
			"OLD || header.ProtocolVersion == r.config().ProtocolVersion-1 && BUG",
		}},
	},
	{
		hashicorp.adapter, "7d92a46",
		"Replication to a lagging follower goes on after its removal, or after the leader has stepped or shut down.",
		[]edit{{
			// The old code left a final index in the channel, for the caller to receive.
			"replication.go", "case <-s.stopCh:\n\t\treturn true",
			"case <-func() chan uint64 { if len(s.stopCh) > 0 && BUG { return nil }; return s.stopCh }():\n" +
				"\t\tif !BUG { return true }",
		}},
	},
}
