package runfile

import (
	"fmt"
	"strings"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// Of returns a file with the failure and the events of a run. The caller sets the other fields:
// the implementation, the scenario, the seed and the numbers.
func Of(r *rules.Result) *File {
	f := &File{
		Schema: Schema, Groups: r.Groups, Failure: failureOf(r.Failure), Moment: momentOf(r), Messages: messagesOf(r.Rules),
		Events: []Event{}, Operations: []Operation{},
	}
	for _, op := range r.History {
		f.Operations = append(f.Operations, operationOf(op))
	}
	if r.Trace == nil {
		return f
	}
	events := r.Trace.Events()
	f.Dropped = r.Trace.Len() - len(events)
	for _, e := range events {
		f.Events = append(f.Events, EventOf(e))
	}
	at, known := f.Focus()
	if !known {
		at = r.Virtual
	}
	f.Status = r.StatusAt(at)
	return f
}

func failureOf(f *rules.Failure) *Failure {
	if f == nil {
		return nil
	}
	return &Failure{string(f.Property), f.Property.Class(), f.Property.Claim(), f.At, append([]string{}, f.Facts()...), f.Detail}
}

// momentOf returns the time to look at first, nil if it is not known. A history is checked after
// the run. So its failure has the time of the end, but the contradiction is earlier.
func momentOf(r *rules.Result) *Moment {
	f := r.Failure
	if f == nil {
		return nil
	}
	m := &Moment{At: f.At, Why: f.Property.Claim()}
	contradiction := r.Check.Contradiction
	if contradiction != nil {
		for _, op := range contradiction.Operations {
			m.Operations = append(m.Operations, op.ID)
		}
	}
	switch v := r.Rules.Violation; {
	case f.Property == rules.Linearizability && contradiction != nil:
		m.At, m.Why = contradiction.At, contradiction.Claim
	case v != nil && v.Property == f.Property:
		for _, fact := range v.Facts {
			m.Facts = append(m.Facts, Fact(fact))
		}
	}
	if m.At == 0 {
		return nil
	}
	return m
}

// EventOf returns an event as the file has it.
func EventOf(e trace.Event) Event {
	r := Event{At: e.At, Kind: e.Kind, From: e.From, To: e.To, Index: e.Index, Term: e.Term, Leader: e.Leader,
		Skip: e.Skip, Changed: e.Changed}
	m := e.Message
	if m == nil {
		r.Text = e.Description()
		return r
	}
	r.Datagram, r.Text, r.Reply, r.Size, r.Content = fmt.Sprintf("%016x", m.ID), m.Method, m.Request != nil, m.Size, m.Content
	if m.Raft != nil {
		r.Short = short(m.Raft)
	}
	if m.Raft != nil && e.Kind == trace.Sent {
		var terms []string
		for _, entry := range m.Raft.Entries {
			terms = append(terms, fmt.Sprint(entry.Term))
		}
		r.Terms, r.Index = strings.Join(terms, " "), acknowledged(m)
	}
	return r
}

// acknowledged returns the last index that a reply acknowledges, or 0.
func acknowledged(m *trace.Message) int {
	if m.Request == nil || m.Request.Raft == nil {
		return m.Raft.Match
	}
	switch request := m.Request.Raft; {
	case m.Raft.Kind == raftiface.MessageInstallSnapshotReply && m.Raft.Term <= request.Term:
		return request.Last.Index
	case m.Raft.Kind == raftiface.MessageAppendEntriesReply && m.Raft.Yes:
		return request.Prev.Index + len(request.Entries)
	}
	return 0
}

// messagesOf returns the result of the message rules, nil if no message was sent.
func messagesOf(c rules.Checker) *Messages {
	if c.Sent == 0 {
		return nil
	}
	r := &Messages{Read: c.Read, Sent: c.Sent}
	if m := c.First; m != nil {
		r.Invalid = &InvalidMessage{Rule: m.Breaks(), Facts: m.Facts, Event: EventOf(m.Event), Against: []Event{}}
		for _, event := range m.Against {
			r.Invalid.Against = append(r.Invalid.Against, EventOf(event))
		}
	}
	return r
}

// short describes a message in the terms of the paper. An entry is written as index/term.
func short(m *raftiface.Message) string {
	switch m.Kind {
	case raftiface.MessageRequestVote:
		return fmt.Sprintf("vote? T%d last %s", m.Term, shortEntry(m.Last))
	case raftiface.MessageRequestVoteReply:
		return fmt.Sprintf("%s T%d", answer(m, "granted", "refused"), m.Term)
	case raftiface.MessageAppendEntries:
		s := fmt.Sprintf("append T%d prev %s +%d", m.Term, shortEntry(m.Prev), len(m.Entries))
		if m.Commit >= 0 {
			s += fmt.Sprintf(" c%d", m.Commit)
		}
		return s
	case raftiface.MessageAppendEntriesReply:
		return fmt.Sprintf("%s T%d", answer(m, "accepted", "rejected"), m.Term)
	case raftiface.MessageInstallSnapshot:
		return fmt.Sprintf("snapshot T%d to %s", m.Term, shortEntry(m.Last))
	case raftiface.MessageInstallSnapshotReply:
		return fmt.Sprintf("installed T%d", m.Term)
	}
	return "" // such as a pre-vote
}

func answer(m *raftiface.Message, yes, no string) string {
	if m.Yes {
		return yes
	}
	return no
}

func shortEntry(e raftiface.EntryID) string { return fmt.Sprintf("%d/%d", e.Index, e.Term) }

func operationOf(op checker.Operation) Operation {
	r := Operation{ID: op.ID, Client: op.Client, Replica: op.Replica, Call: op.Call, Outcome: op.Outcome,
		Index: op.Index, Key: op.Input.Key, Input: op.Input.String(), Answer: op.Answer()}
	if op.Outcome != checker.Unknown {
		r.Return = max(op.Return, op.Call)
	}
	return r
}
