package rules

import (
	"math"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A logEnd follows what the messages of a replica prove about its last entry. Compaction and conflicts explain why a
// follower rejects a request that begins elsewhere in its log, but never one that follows its last entry.
type logEnd struct {
	// newest is at least as up-to-date (§5.4.1) as every entry that the replica has ever stored.
	newest Entry
	// confirmed is an entry that the replica has now, or zero. If it equals newest, it is the last one.
	confirmed Entry

	// pending counts the requests about the log that the replica has not answered, and offered is their newest entry.
	pending int
	offered Entry

	// isDenied means that the replica has rejected a request that follows its last entry, and has accepted no
	// AppendEntries since, apart from heartbeats.
	isDenied bool
}

// followLogEnd updates the logEnd of the replica at which an event happens.
func (m *model) followLogEnd(e trace.Event) {
	switch {
	case e.Kind == trace.Halted:
		m.replicas[e.From].end.halt()
	case e.Kind == trace.Delivered && e.Message.Request == nil && isAboutLog(e.Message.Raft):
		m.replicas[e.To].end.receive(e.Message.Raft)
		if m.replicas[e.To].halted { // A request in the instant of a crash comes after Halted.
			m.replicas[e.To].end.halt()
		}
	case e.Kind == trace.Sent && e.Message.Request == nil && e.Message.Raft != nil:
		m.replicas[e.From].end.send(e.Message.Raft)
	case e.Kind == trace.Sent && e.Message.Request != nil && isAboutLog(e.Message.Request.Raft):
		m.replicas[e.From].end.answer(&exchange{Message: *e.Message.Request.Raft, reply: e.Message.Raft})
	}
}

// isAboutLog is [exchange.carriesLog] for a message, which is nil if it cannot be read.
func isAboutLog(m *raftiface.Message) bool { return m != nil && (&exchange{Message: *m}).carriesLog() }

// halt assumes that the replica has stored the entries of all requests that it was handling.
func (l *logEnd) halt() { *l = logEnd{newest: newerOf(l.newest, l.offered), isDenied: l.isDenied} }

func (l *logEnd) receive(request *raftiface.Message) {
	if l.pending > 0 { // The replica may handle the requests in either order.
		l.confirmed = Entry{}
	}
	l.pending++
	l.offered = newerOf(l.offered, lastOf(request))
}

// send accounts for the entries that a leader appends and never sends. It may even crash before its first heartbeat.
func (l *logEnd) send(request *raftiface.Message) {
	switch {
	case request.Kind == raftiface.MessageRequestVote:
		l.newest = newerOf(l.newest, Entry{Term: request.Term})
	case replicates(request):
		l.newest = newerOf(l.newest, Entry{Term: request.Term, Index: math.MaxInt})
	}
}

func (l *logEnd) answer(x *exchange) {
	l.pending = max(0, l.pending-1)
	if l.pending == 0 {
		l.offered = Entry{}
	}

	if x.isRejected() {
		followsLast := x.Prev.Term > 0 && x.Prev == l.confirmed && x.Prev == l.newest
		l.isDenied = l.isDenied || followsLast && x.reply.Term == x.Term
		return
	}

	l.newest = newerOf(l.newest, lastOf(&x.Message))
	l.confirmed = Entry{}
	if x.isAppended() {
		l.isDenied = false
		if l.pending == 0 {
			l.confirmed = lastOf(&x.Message)
		}
	}
}

// newerOf returns the more up-to-date of two entries.
func newerOf(a, b Entry) Entry {
	if a.Term > b.Term || a.Term == b.Term && a.Index > b.Index {
		return a
	}
	return b
}
