package libraries

// openBugs are the real bugs that anyone may study to improve the suites.
var openBugs = []realBug{
	{
		etcd.adapter, "72d62a1",
		"A leader that is removed or demoted goes on leading, so the cluster accepts no proposals.",
		[]edit{{"raft.go", "if r.stepDownOnRemoval {", "if r.stepDownOnRemoval && !BUG {"}},
	},
	{
		etcd.adapter, "76f1249",
		"With a full window and a compacted log, the leader sends term 0, which the follower accepts and panics at.",
		[]edit{
			{
				"raft.go", "prevTerm, err := r.raftLog.term(prevIndex)",
				"OLD; if err != nil && pr.State == tracker.StateReplicate && pr.Inflights.Full() && BUG { err = nil }",
			},
			{"log.go", "t, err := l.term(id.index)", "OLD; if err != nil && id.term == 0 && BUG { return true }"},
		},
	},
	{
		etcd.adapter, "3189a66",
		"A read that arrives before the leader's first commit is never answered.",
		[]edit{{"raft.go", "r.pendingReadIndexMessages = append(r.pendingReadIndexMessages, m)", "if !BUG { OLD }"}},
	},
	{
		etcd.adapter, "f1f74e0",
		"A follower campaigns while its snapshot is not yet applied, and panics.",
		[]edit{{"raft.go", "!r.raftLog.hasNextOrInProgressSnapshot()", "SWAP(OLD, true)"}},
	},
	{
		etcd.adapter, "e6ce296",
		"The target of a transfer campaigns with unapplied membership changes, and so counts an outdated quorum.",
		[]edit{{
			"raft.go", "if r.hasUnappliedConfChanges() {",
			"if r.hasUnappliedConfChanges() && !(t == campaignTransfer && BUG) {",
		}},
	},
	{
		etcd.adapter, "8608063",
		"A follower forwards a request as its own, so a read is answered to, or leadership goes to, the wrong replica.",
		[]edit{{"raft.go", "if m.GetFrom() == None {", "if m.GetFrom() == None || m.GetFrom() != r.id && BUG {"}},
	},
	{
		etcd.adapter, "8b0d0e9",
		"A transfer goes on after its target has become a learner, and the leader refuses proposals meanwhile.",
		[]edit{{
			"raft.go", "!tOK && r.leadTransferee != 0", "OLD && !(r.trk.Progress[r.leadTransferee] != nil && BUG)",
		}},
	},
	{
		etcd.adapter, "abb533c",
		"A learner that does not know of its promotion ignores vote requests, so no leader can be elected.",
		[]edit{{"raft.go", "case pb.MsgVote, pb.MsgPreVote:", "OLD if r.isLearner && BUG { return nil }"}},
	},
	{
		etcd.adapter, "db54973",
		"A call of Campaign makes a learner or a removed replica start an election.",
		[]edit{{
			"raft.go", "r.logger.Warningf(\"%x is unpromotable and can not campaign\", r.id)\n\t\treturn",
			"if t == campaignTransfer || r.raftLog.hasNextOrInProgressSnapshot() || !BUG { OLD }",
		}},
	},
	{
		etcd.adapter, "a370b6f",
		"An ignored membership change is counted as uncommitted forever, until the leader drops all proposals.",
		[]edit{
			{
				// The encoding of that time included fields with the value zero.
				"raft.go", "type stepFunc ",
				"func encodedSize(ents []*pb.Entry) (s entryPayloadSize) { for _, e := range ents { " +
					"s += entryPayloadSize(proto.Size(&pb.Entry{Type: e.GetType().Enum(), Term: new(e.GetTerm()), " +
					"Index: new(e.GetIndex()), Data: e.GetData()})) }; return s }; OLD",
			},
			{
				"raft.go", "for i := range m.GetEntries() {",
				"if BUG { s := encodedSize(m.GetEntries()); if r.uncommittedSize > 0 && " +
					"payloadsSize(m.GetEntries()) > 0 && r.uncommittedSize+s > r.maxUncommittedSize { " +
					"return ErrProposalDropped }; r.uncommittedSize += s }; OLD",
			},
			{"raft.go", "!r.increaseUncommittedSize(cloned)", "!BUG && OLD"},
			{
				"raft.go", "r.reduceUncommittedSize(payloadsSize(m.GetEntries()))",
				"if BUG { r.reduceUncommittedSize(encodedSize(m.GetEntries())) } else { OLD }",
			},
		},
	},

	{
		hashicorp.adapter, "497108f",
		"A follower refuses a pre-vote to the replica that it takes for the leader.",
		[]edit{{"raft.go", "leaderAddr != candidate {", "(leaderAddr != candidate || BUG) {"}},
	},
	{
		hashicorp.adapter, "f10b599",
		"Old entries stay after a snapshot is restored, so a log store that allows no gaps refuses all new ones.",
		[]edit{
			{"raft.go", "ok && logs.IsMonotonic()", "OLD && !BUG"},
			{"raft.go", "ok && mlogs.IsMonotonic()", "OLD && !BUG"},
		},
	},
	{
		hashicorp.adapter, "6b4e320",
		"Voters ignore the higher term in the vote request of a demoted replica, which keeps the cluster unstable.",
		[]edit{{
			"raft.go", "var candidateBytes []byte",
			"OLD; if id := ServerID(req.ID); inConfiguration(r.configurations.latest, id) && " +
				"!hasVote(r.configurations.latest, id) && BUG { return }",
		}},
	},
	{
		hashicorp.adapter, "f2fdbd6",
		"After a failed transfer, the leader refuses all commands for as long as it leads.",
		[]edit{
			{"raft.go", "defer r.setLeadershipTransferInProgress(false)", "if !BUG { OLD }"},
			{
				"raft.go", "stepDown := false",
				"OLD; defer func() { if r.getLeadershipTransferInProgress() && BUG { " +
					"r.setLeadershipTransferInProgress(false) } }()",
			},
		},
	},
	{
		hashicorp.adapter, "d68b78b",
		"A transfer blocks other requests too late, and a heartbeat makes its target give up the election.",
		[]edit{
			{"raft.go", "r.setLeadershipTransferInProgress(true)", "if !BUG { OLD }"},
			{
				"raft.go", "for atomic.LoadUint64(&repl.nextIndex)",
				"if BUG { r.setLeadershipTransferInProgress(true) }; OLD",
			},
			{
				"raft.go", "Follower && !r.candidateFromLeadershipTransfer.Load()",
				"Follower && (!r.candidateFromLeadershipTransfer.Load() || BUG)",
			},
		},
	},
	{
		hashicorp.adapter, "e55a8bf",
		"A replica campaigns although its log has its own removal, as long as it does not know that to be committed.",
		[]edit{{
			"raft.go", "if hasVote(r.configurations.latest, r.localID)",
			"OLD || !inConfiguration(r.configurations.latest, r.localID) && BUG",
		}},
	},
	{
		hashicorp.adapter, "b7cd2b3",
		"After a member's address has changed, the leader goes on sending to the old one.",
		[]edit{{"raft.go", "peer.Address != server.Address", "OLD && !BUG"}},
	},
	{
		hashicorp.adapter, "e51cd9f",
		"A transfer without a given target may choose a non-voter.",
		[]edit{{"raft.go", "server.Suffrage != Voter", "SWAP(OLD, false)"}},
	},
	{
		hashicorp.adapter, "7b09f38",
		"Compaction asks the log store to delete a range that ends before it starts.",
		[]edit{{"snapshot.go", "minLog > maxLog", "OLD && !BUG"}},
	},
}
