package rules

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A messageLog gives messages of replicas in term 5 to a checker.
type messageLog struct {
	*model
	checker *Checker
}

func newMessageLog(replicas int) messageLog {
	c := newChecker(Config{Replicas: replicas, Members: raftiface.AllVoters(replicas), Ignored: Rules()})
	for i := range replicas {
		c.CheckNow(trace.Event{Kind: trace.Shown, From: i, Term: 5})
	}
	return messageLog{c.models[0], c}
}

func (l messageLog) message(kind trace.Kind, from, to int, m raftiface.Message) {
	l.event(kind, from, to, &trace.Message{Raft: &m})
}

func (l messageLog) event(kind trace.Kind, from, to int, m *trace.Message) {
	l.checker.Check(trace.Event{At: time.Second, Kind: kind, From: from, To: to, Message: m})
}

func TestIgnoredMessages(t *testing.T) {
	p := newMessageLog(3)
	old := raftiface.Message{Kind: raftiface.MessageAppendEntries, Term: 4}
	for range 3 {
		p.message(trace.Delivered, 0, 1, old)
	}
	p.message(trace.Lost, 0, 1, old)
	p.message(trace.Delivered, 0, 1, raftiface.Message{Kind: raftiface.MessageRequestVoteReply, Term: 4})
	p.message(trace.Delivered, 0, 1, raftiface.Message{})
	require.Equal(t, 3, p.replicas[1].Peers[0].Ignored, "requests that have arrived")
	require.Zero(t, p.replicas[0].Peers[1].Ignored)
	require.Zero(t, p.replicas[2].Peers[0].Ignored)

	p.message(trace.Delivered, 0, 1, raftiface.Message{Kind: raftiface.MessageRequestVote, Term: 5})
	require.Zero(t, p.replicas[1].Peers[0].Ignored, "a request of the same term")
	p.message(trace.Delivered, 0, 1, old)
	p.message(trace.Sent, 1, 2, raftiface.Message{Kind: raftiface.MessageRequestVote, Term: 6})
	require.Equal(t, 1, p.replicas[1].Peers[0].Ignored)
	p.message(trace.Sent, 1, 0, raftiface.Message{})
	require.Zero(t, p.replicas[1].Peers[0].Ignored, "any message counts as a reply")

	p.message(trace.Delivered, 0, 1, old)
	p.event(trace.Sent, 1, 0, &trace.Message{})
	require.Zero(t, p.replicas[1].Peers[0].Ignored, "a message that cannot be read counts as a reply, too")
}

func TestRejectedEntries(t *testing.T) {
	p := newMessageLog(2)
	reply := func(yes bool, m raftiface.Message) {
		p.event(trace.Sent, 1, 0, &trace.Message{
			Raft:    &raftiface.Message{Kind: raftiface.MessageAppendEntriesReply, Yes: yes},
			Request: &trace.Message{Raft: &m},
		})
	}
	entries, heartbeat := raftiface.Message{Prev: raftiface.EntryID{Index: 3, Term: 1}}, raftiface.Message{}
	reply(false, entries)
	reply(true, heartbeat)
	reply(false, entries)
	p.message(trace.Sent, 0, 1, raftiface.Message{Kind: raftiface.MessageInstallSnapshot})
	require.Equal(t, RejectionStreak{Requests: 2, Snapshots: 1, Prev: entries.Prev, Last: 3},
		p.replicas[1].Peers[0].Rejected)
	require.Zero(t, p.replicas[0].Peers[1].Rejected)
	filled := entries
	filled.Entries = []raftiface.EntryID{{Index: 4, Term: 1}}
	reply(false, filled)
	reply(false, raftiface.Message{Prev: raftiface.EntryID{Index: 9, Term: 1}})
	require.Equal(t,
		RejectionStreak{Requests: 4, Snapshots: 1, Prev: entries.Prev, Last: 4, Repeats: 1, HasEntries: true},
		p.replicas[1].Peers[0].Rejected)
	reply(true, entries)
	require.Zero(t, p.replicas[1].Peers[0].Rejected)
	reply(false, entries)
	p.message(trace.Sent, 0, 1, raftiface.Message{Kind: raftiface.MessageAppendEntries, Term: 6})
	require.Zero(t, p.replicas[1].Peers[0].Rejected, "the leader has a new term")
	reply(false, entries)
	require.Zero(t, p.replicas[1].Peers[0].Rejected, "the request is of an earlier term")
	p.message(trace.Sent, 1, 0, raftiface.Message{Kind: raftiface.MessageInstallSnapshot, Term: 7})
	require.Zero(t, p.replicas[1].LedTerm, "a follower may send its snapshot on behalf of the leader")
}

func TestElections(t *testing.T) {
	p := newMessageLog(4)
	vote := func(yes bool, term int) raftiface.Message {
		return raftiface.Message{Kind: raftiface.MessageRequestVoteReply, Yes: yes, Term: term}
	}
	p.message(trace.Sent, 0, 1, raftiface.Message{Kind: raftiface.MessageRequestVote, Term: 6})
	p.message(trace.Delivered, 3, 0, vote(true, 5))
	p.message(trace.Delivered, 2, 0, vote(true, 6))
	p.message(trace.Delivered, 2, 0, vote(true, 6))
	p.message(trace.Delivered, 1, 0, vote(true, 6))
	p.message(trace.Delivered, 3, 0, vote(false, 9))
	sixth := Election{At: time.Second, Term: 6, Refused: []int{3}, lateVote: 5, repeaters: []int{2}}
	require.Equal(t, sixth, p.replicas[0].LastElection)
	require.Zero(t, p.replicas[0].PreviousElection)
	require.Equal(t, []int{2, 1}, p.replicas[0].votesFor[6])
	p.message(trace.Sent, 0, 1, raftiface.Message{Kind: raftiface.MessageRequestVote, Term: 7})
	require.Equal(t, Election{At: time.Second, Term: 7}, p.replicas[0].LastElection)
	require.Equal(t, sixth, p.replicas[0].PreviousElection)
}
