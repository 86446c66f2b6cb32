package lab

import (
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// reported returns the fields and the arguments of the calls that withReports adds to some declarations.
func reported(t *testing.T, code string) (calls []string) {
	s := source{path: "raft.go", data: []byte("package raft\n" + code), fset: token.NewFileSet()}
	var err error
	s.file, err = parser.ParseFile(s.fset, s.path, s.data, parser.ParseComments)
	require.NoError(t, err)
	text := withReports([]source{s}, true)[0].text(nil, false)
	_, err = parser.ParseFile(token.NewFileSet(), "", text, 0)
	require.NoError(t, err, text)
	require.Equal(t, strings.Count(s.text(nil, false), "\n"), strings.Count(text, "\n"))
	for _, m := range regexp.MustCompile(`raftcheckAssigned\(".*?", "(\w+)", (.*?)\)`).FindAllStringSubmatch(text, -1) {
		calls = append(calls, m[1]+": "+m[2])
	}
	return calls
}

func TestWhichStatementsReport(t *testing.T) {
	for body, want := range map[string][]string{
		"rf.currentTerm++":                        {"currentTerm: rf, nil, rf.currentTerm"},
		"if ok { rf.votedFor = -1 } // a comment": {"votedFor: rf, nil, rf.votedFor"},
		"rf.log = append(rf.log,\ne)":             {"log: rf, nil, rf.log"},
		"rf.hard.term, rf.me = 1, 2":              {"term: rf, nil, rf.hard.term"},
		"rf.peers[i].match = 1":                   {"match: rf, i, rf.peers[i].match"},
		"switch { case ok: rf.state = Leader }":   {"state: rf, nil, rf.state"},
		"rf.electionTimer.Reset(d)":               {"electionTimer: rf, nil, nil"},
		"go func() { rf.heartbeatCh <- true }()":  {"heartbeatCh: rf, nil, nil"},

		"for rf.lastApplied = 0; ok; rf.lastApplied++ {}": nil, // no statement can follow there
		"select { case rf.heartbeatCh <- true: }":         nil,
		"rf.nextIndex[next()] = 1":                        nil, // the index has an effect
		"rf.nextIndex[i], i = 1, i+1":                     nil,
		"reply.Term = 1":                                  nil,
		"rf.log[i].Term = 1":                              nil,
		"rf.snapshot.term = 1":                            nil,
		"for _, rf := range others { rf.state = 1 }":      nil,
	} {
		require.Equal(t, want, reported(t, "func (rf *Raft) f() {"+body+"\n}"), body)
	}
	require.Len(t, reported(t, "func Make() { r := &Raft{}; r.commitIndex = 1 }"), 1)
	require.Len(t, reported(t, "func (l *raftLog) cut() { l.entries = nil; l.term = 0 }"), 1)
	require.Empty(t, reported(t, "func (rf Raft) f() { rf.commitIndex = 1 }"))
	require.Empty(t, reported(t, "func f(args *AppendLogArgs) { args.Entries = nil }"))
	require.Equal(t, []string{"votedFor: rf, nil, rf.votedFor"},
		reported(t, "func (rf *Raft) f() { rf.vote++; rf.votedFor = 1 }"))
}

// A plantedBug is a change of the Raft in testdata/2024. Its statement has a comment with the name of the bug.
type plantedBug struct {
	name, old, new string
	scenario       string
	fact           string // follows the statement
}

var plantedBugs = []plantedBug{
	{"forgets", "	r.role = follower\n	r.timer.Reset", "	if bug {\nr.disk.Vote = 0 //!\n}\n	r.role = follower\n	r.timer.Reset",
		"election/LateVoteRequests", "changed the vote, although the term stayed the same"},
	{"obeys", "	*answer = r.disk.Term\n", "	if bug {\nr.disk.Term = term //!\n}\n	*answer = r.disk.Term\n",
		"election/ReElection", `decreased the term from \d+ to \d+`},
	{"stays", "	r.role = leader\n", "	r.role = leader\n	if bug {\nr.disk.Term += 1 //!\n}\n",
		"election/InitialElection", "changed the term, but the replica is leader after that"},
	{"unsaved", "	r.votes = 0\n	r.save()\n", "	r.votes = 0\n	r.save()\n	if bug {\nr.disk.Term += 2 //!\n}\n",
		"election/VoteSurvivesCrash", "changed the term, and the replica did not persist before its crash"},
	{"truncates", "	reply.Success = true\n", "	if end := args.Prev + len(args.Entries); bug {\n" +
		"r.disk.Log = r.disk.Log[:end+1] //!\n}\n	reply.Success = true\n",
		"unreliable/UnreliableAgree", "removed entries that the replica had acknowledged"},
	{"overrates", "	r.next[peer] = r.match[peer] + 1\n", "	r.next[peer] = r.match[peer] + 1\n" +
		"	if bug {\nr.match[peer] = r.last() //!\n}\n",
		"agreement/ConcurrentStarts", `set matchIndex of replica \d to \d+. In term 1, that replica has acknowledged`},
	{"trusts", "	go r.applyLoop()\n", "	if bug {\nr.commit = r.last() //!\n}\n	go r.applyLoop()\n",
		"agreement/Figure8Committed", `set the commit index to \d+ at the start of the replica`},
	{"skips", "	r.snapshot = persister.ReadSnapshot()\n	r.commit, r.applied = r.disk.Base, r.disk.Base\n",
		"	r.snapshot = persister.ReadSnapshot()\n	r.commit, r.applied = r.disk.Base, r.disk.Base\n" +
			"	if bug {\nr.applied = r.last() //!\n}\n",
		"persistence/Persist1", `set the last applied index to \d+ at the start of the replica`},
	{"repeats", "	r.role = candidate\n", "	r.role = candidate\n	if bug {\nr.applied = 0 //!\n}\n",
		"agreement/LeaderFailure", `decreased the last applied index from \d+ to 0`},
	{"waits", "	reply.Term = r.disk.Term\n}", "	if bug {\nr.timer.Reset(4 * minElection) //!\n}\n	reply.Term = r.disk.Term\n}",
		"election/LongerOlderLog", "restarted its election timer for a candidate that it rejected"},
	{"gives up", "	r.busy[peer] = false\n	r.next[peer] = maxInt", "	if bug {\nr.busy[peer] = false\n" +
		"r.next[peer] = r.last() + 1 //!\nreturn\n}\n	r.busy[peer] = false\n	r.next[peer] = maxInt",
		"agreement/FailAgree", "was the leader's last assignment to nextIndex"},
	{"hides", "	r.advanceCommit()\n	if r.next[peer]", "	if bug {\nr.match[peer] = 0 //!\n}\n	r.advanceCommit()\n	if r.next[peer]",
		"agreement/BasicAgree", `was the last change of matchIndex of replica \d, to 0`},
}

// TestSummaryNamesTheStatement tests one program with many bugs, of which an environment variable chooses one.
func TestSummaryNamesTheStatement(t *testing.T) {
	t.Parallel()
	changes := []string{`"sync"`, `"os"; "sync"`}
	for _, b := range plantedBugs {
		chosen := fmt.Sprintf("os.Getenv(%q) == %q", "BUG", b.name)
		changes = append(changes, b.old, strings.NewReplacer("bug", chosen, "//!", "// "+b.name).Replace(b.new))
	}
	dir := checkoutOf(t, "2024", changes...)
	code, err := os.ReadFile(filepath.Join(dir, "src", "raft", "raft.go"))
	require.NoError(t, err)
	target := built(t, dir, "-run", "election/")
	for _, b := range plantedBugs {
		t.Run(b.name, func(t *testing.T) {
			before, _, _ := strings.Cut(string(code), " // "+b.name+"\n")
			statement := regexp.QuoteMeta(before[strings.LastIndex(before, "\n")+1:])
			line := 1 + strings.Count(before, "\n")
			target.Env = []string{"BUG=" + b.name}
			catch(t, target, b.scenario,
				fmt.Sprintf("\n1\\. .*\n(.*\n){1,3}.*`%s` \\(raft.go:%d in .*\\) %s", statement, line, b.fact))
		})
	}
}
