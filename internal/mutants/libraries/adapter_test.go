package libraries

import "testing"

// shieldableBugs are bugs of etcd-io/raft that its adapter would hide if it made the library's decisions itself.
var shieldableBugs = []bug{
	{
		name: "follower ignores every snapshot",
		file: "raft.go",
		old:  "if s.GetMetadata().GetIndex() <= r.raftLog.committed {",
		new:  "if true {",
		run:  "TestRaftWithPreVote/snapshot/Install",
	},
	{
		name: "every read gets index 0",
		file: "raft.go",
		old:  "Index:      readIndex,",
		new:  "Index: 0,",
		run:  "TestRaftWithPreVote/reads/Handover",
	},
	{
		name: "two membership changes at once",
		file: "raft.go",
		old:  "if alreadyPending {",
		new:  "if alreadyPending && false {",
		run:  "TestRaftWithPreVote/membership/OneAtATime",
	},
}

func TestAdapterDoesNotShieldEtcd(t *testing.T) {
	testBugs(t, "etcdraft", "go.etcd.io/raft/v3", shieldableBugs)
}
