package raft

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// These tests check what this implementation sends to a follower and when. The
// paper leaves that open.

// electInSync makes the server leader. Follower 1 has acknowledged the whole log.
func electInSync(s *testServer) (term int) {
	term = s.elect()
	s.request(1).accept()
	return term
}

// sentTo returns the requests to a peer since the last call. "2-4" stands for
// entries 2 to 4, and "2-1" for a heartbeat after index 1. Requests that were sent
// at the same time are sorted by index.
func (s *testServer) sentTo(peer int) (sent []string, all []*request) {
	all = s.requests(peer)
	slices.SortFunc(all, func(a, b *request) int {
		return cmp.Compare(a.args.(*AppendEntriesArgs).PrevLogIndex, b.args.(*AppendEntriesArgs).PrevLogIndex)
	})
	for _, q := range all {
		a := q.args.(*AppendEntriesArgs)
		sent = append(sent, fmt.Sprintf("%d-%d", a.PrevLogIndex+1, a.lastNew()))
	}
	return sent, all
}

// startMany starts n commands.
func (s *testServer) startMany(n int) {
	for i := range n {
		s.Start(fmt.Sprint(i))
	}
}

// The first command is sent at once. Commands that start while it is in flight are
// sent together.
func TestCommandsAreBatched(t *testing.T) {
	withServer(t, 3, savedState{term: 4}, func(t *testing.T, s *testServer) {
		electInSync(s)
		s.startMany(10)
		sent, q := s.sentTo(1)
		require.Equal(t, []string{"1-1"}, sent)
		q[0].accept()
		sent, q = s.sentTo(1)
		require.Equal(t, []string{"2-10"}, sent)
		q[0].accept()
		require.Equal(t, 10, s.state().commit)
		sent, _ = s.sentTo(1)
		require.Empty(t, sent)
	})
}

// Entries that fill whole requests are sent without waiting, until the window is
// full. Each reply makes room for more.
func TestFullRequestsArePipelined(t *testing.T) {
	withServer(t, 3, savedState{term: 4}, func(t *testing.T, s *testServer) {
		electInSync(s)
		s.startMany(10 * maxBatchEntries)
		sent, first := s.sentTo(1)
		require.Equal(t, []string{"1-1", "2-65", "66-129", "130-193"}, sent)
		first[0].accept()
		sent, _ = s.sentTo(1)
		require.Equal(t, []string{"194-257"}, sent)
		first[3].accept() // also acknowledges the requests before it
		sent, _ = s.sentTo(1)
		require.Equal(t, []string{"258-321", "322-385", "386-449"}, sent)
		first[1].accept()
		sent, _ = s.sentTo(1)
		require.Empty(t, sent)
		require.Equal(t, 193, s.state().match[1])
	})
}

// Requests are limited in bytes, but a large entry is still sent.
func TestBatchesAreLimitedInBytes(t *testing.T) {
	withServer(t, 3, savedState{term: 4}, func(t *testing.T, s *testServer) {
		electInSync(s)
		s.Start("1")
		sent, q := s.sentTo(1)
		require.Equal(t, []string{"1-1"}, sent)
		for _, size := range []int{maxBatchBytes / 2, maxBatchBytes / 3, maxBatchBytes / 3, 10 * maxBatchBytes, 1} {
			s.Start(strings.Repeat("x", size))
		}
		sent, _ = s.sentTo(1)
		require.Equal(t, []string{"2-3", "4-4", "5-5"}, sent)
		q[0].accept()
		sent, _ = s.sentTo(1)
		require.Empty(t, sent, "the last entry does not fill a request")
	})
}

// After a lost or overtaken request, the first rejection makes the leader send the
// missing entries again. The rejections of the other requests in flight have the
// same cause, and the leader ignores them.
func TestRejectionIsHandledOnce(t *testing.T) {
	withServer(t, 3, savedState{term: 4}, func(t *testing.T, s *testServer) {
		term := electInSync(s)
		s.startMany(10 * maxBatchEntries)
		_, q := s.sentTo(1) // 1-1, 2-65, 66-129, 130-193
		reject := AppendEntriesReply{Term: term, XLen: 1}
		q[2].replyAppend(reject)
		sent, again := s.sentTo(1)
		require.Equal(t, []string{"1-64"}, sent, "the follower is probed")
		q[3].replyAppend(reject)
		q[1].replyAppend(reject)
		sent, _ = s.sentTo(1)
		require.Empty(t, sent)
		again[0].accept()
		sent, _ = s.sentTo(1)
		require.Equal(t, []string{"65-128", "129-192", "193-256", "257-320"}, sent)
		require.Equal(t, 64, s.state().match[1])
	})
}

// A late rejection does not move the leader back behind entries that the follower
// has accepted.
func TestLateRejection(t *testing.T) {
	withServer(t, 3, savedState{term: 4}, func(t *testing.T, s *testServer) {
		term := electInSync(s)
		s.startMany(10 * maxBatchEntries)
		_, q := s.sentTo(1) // 1-1, 2-65, 66-129, 130-193
		q[1].accept()
		sent, _ := s.sentTo(1)
		require.Equal(t, []string{"194-257", "258-321"}, sent)
		q[3].replyAppend(AppendEntriesReply{Term: term, XLen: 1})
		sent, _ = s.sentTo(1)
		require.Equal(t, []string{"66-129"}, sent)
	})
}

// A request without a reply is repeated after a heartbeat interval, together with
// new entries. If that gets no reply either, the leader sends only heartbeats until
// the follower replies.
func TestSilentFollower(t *testing.T) {
	withServer(t, 3, savedState{term: 4}, func(t *testing.T, s *testServer) {
		electInSync(s)
		s.Start("1")
		sent, _ := s.sentTo(1)
		require.Equal(t, []string{"1-1"}, sent)
		s.Start("2")
		sleep(heartbeatInterval)
		sent, _ = s.sentTo(1)
		require.Equal(t, []string{"1-2"}, sent)
		var last []*request
		for range 50 {
			s.Start("more")
			sleep(heartbeatInterval)
			sent, last = s.sentTo(1)
			require.Equal(t, []string{"1-0"}, sent)
		}
		last[0].accept()
		sent, last = s.sentTo(1)
		require.Equal(t, []string{"1-52"}, sent)
		last[0].accept()
		require.Equal(t, 52, s.state().match[1])
	})
}

// A leader sends heartbeats only to followers to which it sends nothing else.
func TestRequestsReplaceHeartbeats(t *testing.T) {
	withServer(t, 3, savedState{term: 4}, func(t *testing.T, s *testServer) {
		electInSync(s)
		for i := range 20 {
			sleep(heartbeatInterval - time.Millisecond)
			s.Start(fmt.Sprint(i))
			sent, q := s.sentTo(1)
			require.Equal(t, []string{fmt.Sprintf("%d-%d", i+1, i+1)}, sent)
			q[0].accept()
		}
		sleep(heartbeatInterval)
		sent, _ := s.sentTo(1)
		require.Equal(t, []string{"21-20"}, sent)
	})
}

// A new leader sends no entries before a follower's first reply.
func TestNewLeaderProbesFirst(t *testing.T) {
	withServer(t, 3, savedState{term: 4, log: []int{1, 4}}, func(t *testing.T, s *testServer) {
		s.elect()
		s.startMany(200)
		sent, q := s.sentTo(1)
		require.Equal(t, []string{"3-2"}, sent)
		q[0].accept()
		sent, _ = s.sentTo(1)
		require.Equal(t, []string{"3-66", "67-130", "131-194"}, sent)
	})
}
