package libraries

// Do not read this file if you work on the scenarios, the checks or the adapters. Its bugs measure whether such work
// finds bugs that its author has not seen.

var closedBugs = []realBug{
	{
		etcd.adapter, "63903dd",
		"Old replies to heartbeats confirm a repeated read request, which may then get a stale index.",
		[]edit{
			{"read_only.go", "type readOnly struct {", "OLD contexts []string"},
			{
				"read_only.go", "ro.unconfirmedReads = append(",
				"key := string(req.GetEntries()[0].GetData()); " +
					"for _, other := range ro.contexts[ro.confirmedReads:] { if other == key && BUG { return } }; " +
					"ro.contexts = append(ro.contexts, key); OLD",
			},
			{
				// A reply counts for each pending request with the same context, as when heartbeats carried that.
				"read_only.go", "if len(ctx) != 0 {",
				"OLD acked := binary.LittleEndian.Uint64(ctx); " +
					"for i := max(acked, ro.confirmedReads); acked > 0 && i < uint64(len(ro.contexts)); i++ { " +
					"if ro.contexts[i] == ro.contexts[acked-1] && BUG { ro.acks[from] = max(ro.acks[from], i+1) } }",
			},
		},
	},
	{
		etcd.adapter, "e419ba5",
		"The bytes in flight survive a reset of the window, until replication to a follower stalls.",
		[]edit{{"tracker/inflights.go", "in.bytes = 0", "in.bytes = SWAP(0, in.bytes)"}},
	},
	{
		etcd.adapter, "437bcb8",
		"A single voter reports an entry as committed before it is saved.",
		[]edit{{
			"raft.go", "li = r.raftLog.append(cloned...)",
			"OLD; if r.trk.IsSingleton() && BUG { r.trk.Progress[r.id].MaybeUpdate(li); r.maybeCommit() }",
		}},
	},
	{
		etcd.adapter, "a424e5b",
		"An outgoing voter refuses a snapshot with a joint configuration, and never catches up.",
		[]edit{{
			"raft.go", "if !found {",
			"if !found || !slices.Contains(cs.Voters, r.id) && !slices.Contains(cs.Learners, r.id) && BUG {",
		}},
	},
	{
		etcd.adapter, "477ebd8",
		"A new leader that has applied its whole log never leaves a joint configuration by itself.",
		[]edit{{
			// The test of the term keeps the present retry after a transfer, which the old code did not need.
			"raft.go", "newApplied >= r.pendingConfIndex && r.state == StateLeader",
			"OLD && !(oldApplied >= r.pendingConfIndex && " +
				"r.raftLog.zeroTermOnOutOfBounds(r.raftLog.term(r.pendingConfIndex)) != r.Term && BUG)",
		}},
	},
	{
		etcd.adapter, "bd3c759",
		"The leader proposes to leave a joint configuration several times, and replicas panic at the second entry.",
		[]edit{{
			"raft.go", "m, err := confChangeToMsg(nil)",
			"if BUG { r.appendEntry(&pb.Entry{Type: pb.EntryConfChangeV2.Enum()}); return }; OLD",
		}},
	},
	{
		etcd.adapter, "e515a67",
		"A restart or a snapshot drops the outgoing voters of a joint configuration.",
		[]edit{
			{"raft.go", "traceInitState(r)", "OLD; " + dropOutgoing},
			{"raft.go", "r.raftLog.restore(s)", "OLD; " + dropOutgoing},
		},
	},
	{
		etcd.adapter, "2f28e8a",
		"A replica refuses a snapshot that makes it a learner, and never catches up.",
		[]edit{{
			"raft.go", "r.raftLog.restore(s)",
			"if !r.isLearner && slices.Contains(cs.Learners, r.id) && BUG { return false }; OLD",
		}},
	},

	{
		hashicorp.adapter, "42d3446",
		"Granting a pre-vote counts as contact with a leader, which postpones the replica's own election.",
		[]edit{{"raft.go", "resp.Granted = true\n}", "resp.Granted = true; if BUG { r.setLastContact() }\n}"}},
	},
	{
		hashicorp.adapter, "62eaa1c",
		"The leader reports success and accepts commands right after TimeoutNow, so the target may lose its election.",
		[]edit{{"raft.go", "// Wait for up to ElectionTimeout", "if BUG { future.respond(nil); return } OLD"}},
	},
	{
		hashicorp.adapter, "9174562",
		"Heartbeats back off for longer than the timeout, so a follower that returns starts an election.",
		[]edit{{
			"replication.go", "time.After(nextBackoffTime)",
			"time.After(SWAP(nextBackoffTime, backoff(failureWait, failures, maxFailureScale)))",
		}},
	},
	{
		hashicorp.adapter, "38cb186",
		"Replicas vote for a candidate that is not a voter in their configuration.",
		[]edit{
			{
				"raft.go",
				"r.logger.Warn(\"rejecting vote request since node is not in configuration\",\n" +
					"\t\t\t\t\"from\", candidate)\n\t\t\treturn",
				"if !BUG { OLD }",
			},
			{
				"raft.go",
				"r.logger.Warn(\"rejecting vote request since node is not a voter\", \"from\", candidate)\n" +
					"\t\t\treturn",
				"if !BUG { OLD }",
			},
		},
	},
	{
		hashicorp.adapter, "656e6c0",
		"A non-voter campaigns while its latest configuration is not known to be committed.",
		[]edit{{
			"raft.go", "if hasVote(r.configurations.latest, r.localID)",
			"OLD || inConfiguration(r.configurations.latest, r.localID) && BUG",
		}},
	},
	{
		hashicorp.adapter, "f810f43",
		"LogCache returns entries that its store has failed to save.",
		[]edit{{
			"log_cache.go", "err := c.store.StoreLogs(logs)",
			"if BUG { c.l.Lock(); for _, l := range logs { c.cache[l.Index%uint64(len(c.cache))] = l }; " +
				"c.l.Unlock() }; OLD",
		}},
	},
	{
		hashicorp.adapter, "e8ce96e",
		"A request for a transfer does not return while the replica is a candidate.",
		[]edit{{
			"raft.go", "case l := <-r.leadershipTransferCh:",
			"case l := <-func() chan *leadershipTransferFuture { " +
				"if r.getState() == Candidate && BUG { return nil }; return r.leadershipTransferCh }():",
		}},
	},
	{
		hashicorp.adapter, "2e99741",
		"A snapshot that starts during a shutdown waits forever, and so does the shutdown.",
		[]edit{{"snapshot.go", "configReq.ShutdownCh = r.shutdownCh", "if !BUG { OLD }"}},
	},
	{
		hashicorp.adapter, "6e41709",
		"Non-voters count for the leader's lease, so a leader without a quorum does not step down.",
		[]edit{{
			"raft.go", "quorum := r.quorumSize()",
			"OLD; for _, s := range r.configurations.latest.Servers { " +
				"if contacted < quorum && s.Suffrage != Voter && s.ID != r.localID && BUG { " +
				"if now.Sub(r.leaderState.replState[s.ID].LastContact()) <= leaseTimeout { contacted++ } } }; " +
				"if contacted < quorum && !hasVote(r.configurations.latest, r.localID) && BUG { contacted++ }",
		}},
	},
}

const dropOutgoing = "if len(cs.GetVotersOutgoing()) > 0 && BUG { " +
	"cs = pb.EnsureConfState(&pb.ConfState{Voters: cs.Voters, Learners: cs.Learners}) }"
