package libraries

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/selftest/libraries/trials"
	"github.com/raftcheck/raftcheck/internal/selftest/testenv"
)

// etcdExtras break behavior of etcd-io/raft that Raft does not require. The suites notice their consequences.
var etcdExtras = []textbookBug{
	{
		"a Ready has a SoftState", "election/.*", "rawnode.go",
		"rd.SoftState = &escapingSoftSt", "if !BUG { OLD }",
	},
	{
		"MsgTimeoutNow waits", "transfer/.*", "raft.go",
		"pr.Match == r.raftLog.lastIndex()", "SWAP(OLD, true)",
	},
	{
		"a rejection hint skips a term", "agreement/.*", "raft.go",
		"m.GetLogTerm() > 0", "SWAP(OLD, false)",
	},
}

// wrongAnswers are bugs of hashicorp/raft that its adapter reports as failures.
var wrongAnswers = []textbookBug{
	{
		"never answers the request", "agreement/.*", "raft.go",
		"e.Value.(*logFuture).respond(ErrLeadershipLost)", "if !BUG { OLD }",
	},
	{
		"accepts a second bootstrap", "election/.*", "raft.go",
		"b.respond(r.liveBootstrap(b.configuration))", "if BUG { b.respond(nil) } else { OLD }",
	},
	{
		"contradicts itself", "election/.*", "raft.go",
		"overrideNotifyBool(r.leaderCh, false)", "if !BUG { OLD }",
	},
	{
		"cannot open the snapshot", "snapshot/Basic", "snapshot.go",
		"err == nil", "SWAP(OLD, false)",
	},
	{
		"without a configuration", "snapshot/Basic", "snapshot.go",
		"committed := configReq.configurations.committed", "OLD; if BUG { committed = Configuration{} }",
	},
}

// TestEtcdExtras accepts a performance warning, because it fails a run of this adapter.
func TestEtcdExtras(t *testing.T) {
	testenv.Long(t, "it builds the library")
	b := buildWith(t, etcd, etcdExtras)
	for id, bug := range etcdExtras {
		t.Run(bug.name, func(t *testing.T) {
			job := trials.Job{Form: b.forms[0], Trials: bug.trials(t, firstSeeds[0])}
			for trial, ran := range b.run(t, job, id) {
				status := statusOf(ran.Run)
				if (status == killed || status == onlySlow) && b.isCausedBy(t, job, trial, id) {
					t.Log(describe(ran.Run))
					return
				}
			}
			t.Errorf("%s misses the bug", bug.scenario)
		})
	}
}

// TestHashicorpChecks requires that the name of each bug is a part of the adapter's message.
func TestHashicorpChecks(t *testing.T) {
	testenv.Long(t, "it builds the library")
	b := buildWith(t, hashicorp, wrongAnswers)
	for id, bug := range wrongAnswers {
		t.Run(bug.name, func(t *testing.T) {
			// A bug may cause warnings before its failure, and those must not end the job.
			job := trials.Job{Form: b.forms[0], Trials: bug.trials(t, firstSeeds[0]), MayBeSlow: true}
			for _, ran := range b.run(t, job, id) {
				if run := ran.Run; run.Failed() {
					require.Equal(t, outcome.LibraryGuarantee, run.Failure.Property, describe(run))
					require.Regexp(t, "the library .*"+bug.name, strings.Join(run.Failure.What, "\n"))
					return
				}
			}
			t.Errorf("%s misses the bug", bug.scenario)
		})
	}
}
