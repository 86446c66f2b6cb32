package monitor

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/raftcheck/raftcheck/raftiface"
)

// A defect is a wrong transition, with a part of the message that it must cause.
type defect struct {
	message   string
	isWarning bool
	edits     []edit
}

func fails(message string, edits ...edit) defect { return defect{message, false, edits} }
func warns(message string, edits ...edit) defect { return defect{message, true, edits} }

var defects = []defect{
	fails("names itself", leads, hasLead(peer)),
	fails("StepDownOnRemoval", leads, func(f *fixture) { f.after.member(self).IsLearner = true }),
	fails("follows the leader", gets(pb.MsgHeartbeat), hasLead(third)),
	fails("ForgetLeader", gets(pb.MsgForgetLeader)),
	fails("new term knows no leader", entersTerm),
	warns("forgets the leader", becomes(raft.StatePreCandidate), yieldsRole),
	warns("remembers its leader", hasLead(raft.None), yieldsRole),
	fails("votes for itself", becomes(raft.StateCandidate)),
	fails("adopts the later term", gets(pb.MsgVoteResp, rejected, inTerm(term+1))),
	fails("pre-vote changes neither", gets(pb.MsgPreVote), entersTerm),
	warns("pre-vote request of an earlier", gets(pb.MsgPreVote, inTerm(term-1))),
	fails("supports no candidate", gets(pb.MsgPreVote, inTerm(term+1)), sends(pb.MsgPreVoteResp)),
	warns("answers candidates", gets(pb.MsgVote)),
	fails("up-to-date candidate", was(raft.StateFollower), gets(pb.MsgVote, at(last)), sends(pb.MsgVoteResp, rejected)),
	warns("within twice", ticks, func(f *fixture) { f.node.timers.eligible = 2 * electionTicks }),
	fails("only a voter that has applied", ticks, sends(pb.MsgPreVote), hasUnappliedChange),
	fails("waits for ElectionTick", ticks, sends(pb.MsgPreVote)),
	warns("restarts the timeout", ticks, sends(pb.MsgPreVote), missesLeader),
	fails("if and only if PreVote", ticks, sends(pb.MsgVote), entersTerm),
	fails("MsgTimeoutNow starts", gets(pb.MsgTimeoutNow)),
	fails("overrides a live leader", gets(pb.MsgTimeoutNow), sends(pb.MsgVote)),
	warns("too many voters",
		was(raft.StateCandidate), gets(pb.MsgVoteResp, rejected), becomes(raft.StateFollower), yieldsRole),
	fails("HeartbeatTick apart", leads, ticks),
	warns("abandoned after", leads, transfers(peer, raft.None), ticks, sends(pb.MsgHeartbeat)),
	fails("TransferLeader starts", leads, gets(pb.MsgTransferLeader)),
	warns("survives a change", leads, transfers(peer, raft.None), appliesChange),
	fails("only a leadership transfer sends", leads, sends(pb.MsgTimeoutNow)),
	fails("to another voter", leads, transfers(raft.None, self)),
	fails("MsgTimeoutNow waits", leads, transfers(peer, peer), sends(pb.MsgTimeoutNow)),
	warns("lagging target", leads, transfers(raft.None, peer)),
	fails("gets MsgTimeoutNow", leads, transfers(peer, peer), matches(last)),

	warns("heartbeat reply resumes", leads, gets(pb.MsgHeartbeatResp)),
	warns("ReportUnreachable", leads, gets(pb.MsgUnreachable)),
	fails("after ReportSnapshot", leads, moves(snapshot, snapshot), gets(pb.MsgSnapStatus)),
	warns("probe after a snapshot", leads, moves(snapshot, probe), gets(pb.MsgSnapStatus)),
	warns("report that does not apply", leads, moves(replicate, probe), gets(pb.MsgSnapStatus)),
	warns("does not cancel", leads, moves(snapshot, probe), gets(pb.MsgAppResp, rejected)),
	warns("retries after", leads, gets(pb.MsgAppResp, rejected, at(last))),
	warns("probes the last entry", leads, gets(pb.MsgAppResp, rejected, at(last)), sends(pb.MsgApp)),
	warns("outdated acknowledgement", leads, gets(pb.MsgAppResp), sends(pb.MsgApp)),
	fails("ends StateSnapshot", leads, moves(snapshot, snapshot), gets(pb.MsgAppResp, at(last))),
	warns("starts optimistic", leads, moves(probe, probe), gets(pb.MsgAppResp, at(last))),
	warns("missed a commit", leads, told(commit-1), gets(pb.MsgAppResp, at(last))),
	warns("something new to send", leads, told(commit), gets(pb.MsgAppResp, at(last)), sends(pb.MsgApp)),

	fails("less than Progress.Next", leads, func(f *fixture) { f.after.member(peer).Match = last }),
	fails("itself as active", leads, isInactive(self)),
	warns("new follower", leads, func(f *fixture) { f.before.RaftState = raft.StateCandidate }, yieldsRole),
	fails("Match never decreases", leads, matches(commit-1)),
	fails("replies counts as active", leads, gets(pb.MsgHeartbeatResp), isInactive(peer)),
	warns("sent at once", leads, appends),
	warns("full window", leads, sends(pb.MsgApp, carrying(1))),
	warns("pauses only if", leads, func(f *fixture) { f.after.member(peer).MsgAppFlowPaused = true }),
	warns("fill its window", leads, matches(commit+1)),
	warns("lagging peer", leads, startsSnapshot),
	fails("only one snapshot", leads, moves(snapshot, snapshot), sends(pb.MsgSnap)),
	fails("recorded in the Progress", leads, sends(pb.MsgSnap)),
	fails("in flight pauses", leads, moves(snapshot, snapshot), sends(pb.MsgApp)),
	fails("MaxSizePerMsg limits", leads, sends(pb.MsgApp, carrying(limit))),
	warns("as many entries", leads, sends(pb.MsgApp, carrying(1))),
	fails("a probe waits", leads, moves(probe, probe), sends(pb.MsgApp, carrying(1)), sendsAgain),
	fails("MaxInflightMsgs", leads, sends(pb.MsgApp, carrying(1)), sendsAgain),
	fails("without waiting", leads, sends(pb.MsgApp, at(commit), carrying(1))),

	warns("old leader is told", gets(pb.MsgApp, inTerm(term-1))),
	warns("answers each message", gets(pb.MsgApp)),
	fails("acknowledged entries", gets(pb.MsgApp), sends(pb.MsgAppResp, at(last+1))),
	warns("snapshot advances", gets(pb.MsgSnap, func(m *pb.Message) { m.Snapshot = snapshotAt(last) })),
	warns("does not reject", gets(pb.MsgApp, at(commit-1)), sends(pb.MsgAppResp, rejected)),
	warns("rejection names", gets(pb.MsgApp, at(last+1)), sends(pb.MsgAppResp, rejected)),
	fails("follower commits", gets(pb.MsgHeartbeat, func(m *pb.Message) { m.Commit = new(last) })),

	fails("does not replace", yields(raft.Ready{Snapshot: snapshotAt(last)})),
	fails("no gaps", yields(raft.Ready{Entries: entries(last+2, 1)})),
	warns("saved only once", yields(raft.Ready{Entries: entries(last, 1), MustSync: true})),
	fails("has a SoftState", hasLead(raft.None)),
	fails("has a HardState", entersTerm),
	fails("MustSync is set for", entersTerm),
	warns("MustSync is set only", yields(raft.Ready{MustSync: true})),
	fails("commit index never", func(f *fixture) { f.after.Commit = new(commit - 1) }),
	fails("idle node", func(f *fixture) { f.after.Applied-- }),
	fails("MaxCommittedSizePerReady", yields(raft.Ready{CommittedEntries: entries(1, limit)})),
	fails("snapshot is applied before", yields(raft.Ready{Snapshot: snapshotAt(8), CommittedEntries: entries(9, 1)})),
	fails("MsgStorageAppend has", queues(pb.MsgStorageAppend, carrying(1))),
	warns("MsgStorageAppend is never", queues(pb.MsgStorageAppend)),
	warns("MsgStorageAppendResp is never", queues(pb.MsgStorageAppend, withEmptyResponse)),
	warns("MsgStorageApply is never", queues(pb.MsgStorageApply)),
	fails("in the storage", queues(pb.MsgStorageApply, at(last), carrying(1))),

	fails("accepts proposals", leads, gets(pb.MsgProp, carrying(1))),
	fails("drops proposals", leads, transfers(peer, peer), gets(pb.MsgProp, carrying(1)), appends),
	fails("limits a leader's log", leads, gets(pb.MsgProp, carrying(limit)), appends),
	fails("nothing is forwarded", was(raft.StateFollower), gets(pb.MsgProp), sends(pb.MsgProp)),
	fails("forwards requests", gets(pb.MsgProp)),
	warns("read does not wait", leads, gets(pb.MsgReadIndex, carrying(1))),
	warns("reports the answer", gets(pb.MsgReadIndexResp, carrying(1))),
	warns("at most once", sends(pb.MsgReadIndexResp, carrying(1))),
	fails("AutoLeave", func(f *fixture) { f.node.checkAutoLeave(nil, &pb.ConfState{AutoLeave: new(true)}) }),
	warns("new quorum", leads, matches(last), appliesChange),
}

func TestDefectsAreReported(t *testing.T) {
	for _, d := range defects {
		t.Run(d.message, func(t *testing.T) {
			if d.isWarning {
				testWarning(t, d)
			} else {
				testFailure(t, d)
			}
		})
	}
}

// testFailure requires that a defect fails its check. It may fail earlier ones, too.
func testFailure(t *testing.T, d defect) {
	f := newFixture(t)
	f.node.warnf = t.Logf
	f.node.fail = func(err *raftiface.GuaranteeError) {
		if strings.Contains(err.What, d.message) {
			panic(d.message) // Later checks may rely on this one.
		}
	}
	require.PanicsWithValue(t, d.message, func() { f.check(d.edits...) })
}

// testWarning requires that a defect causes its warning, and that no check takes it for a failure.
func testWarning(t *testing.T, d defect) {
	var warnings strings.Builder
	f := newFixture(t)
	f.node.warnf = func(format string, args ...any) { fmt.Fprintf(&warnings, format+"\n", args...) }
	f.node.fail = func(err *raftiface.GuaranteeError) { t.Error(err) }
	f.check(d.edits...)
	require.Contains(t, warnings.String(), d.message)
}

func TestIdleNodesPass(t *testing.T) {
	newFixture(t).check()
	newFixture(t).check(leads)
}

func TestWarningIsReportedOnceWithoutPanic(t *testing.T) {
	f := newFixture(t)
	warnings := 0
	f.node.warnf = func(string, ...any) { warnings++ }
	f.check(gets(pb.MsgApp))
	f.check(gets(pb.MsgApp))
	require.Equal(t, 1, warnings)
}

func TestEachCheckHasADefect(t *testing.T) {
	call := regexp.MustCompile(`\bn\.(?:require|expect)\([^"]*"([^"]*)"`)
	files, err := filepath.Glob("*.go")
	require.NoError(t, err)

	unused := slices.Clone(defects)
	for _, file := range files {
		source, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, match := range call.FindAllStringSubmatch(string(source), -1) {
			i := slices.IndexFunc(unused, func(d defect) bool { return strings.Contains(match[1], d.message) })
			require.NotEqual(t, -1, i, "no defect for %q", match[1])
			unused = slices.Delete(unused, i, i+1)
		}
	}
	require.Empty(t, unused)
}
