package rules

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/raftiface"
)

// ExplainPanic returns what the variables of a replica show when it panics or exits. The quote has the
// value of the panic.
func (c *Checker) ExplainPanic(replica int, now time.Duration, quote string) Explanation {
	if replica < 0 || replica >= len(c.variables.memories) {
		return Explanation{}
	}
	m, r := c.variables.memories[replica], c.models[replica].replicas[replica]
	mayBeEarlier := m.earlier != nil && m.earlier.crash.Kind != 0 && now-m.earlier.crash.At < time.Second
	if m.crash.Kind != 0 || mayBeEarlier { // the caller may belong to a killed instance
		return Explanation{}
	}
	snapshot := r.installed.Index
	if r.compacted < math.MaxInt {
		snapshot = max(snapshot, r.compacted)
	}
	f := Failure{Context: m.describe(snapshot, now)}
	b := firstOf(m.describeOldCall(snapshot, now), m.blameTruncation(now-time.Second), m.blameOverrun(r, now))
	if negativeIndex.MatchString(quote) {
		b = firstOf(b, m.describeBehind(snapshot))
	}
	b.addTo(&f)
	return f.Explanation()
}

// negativeIndex matches the errors of Go's runtime for such an index.
var negativeIndex = regexp.MustCompile(`out of range \[:?-`)

// describeBehind names a variable that is below the snapshot.
func (m *memory) describeBehind(snapshot int) (b blame) {
	for _, v := range []Variable{LastApplied, CommitIndex} {
		if h := m.of(v); h != nil && !m.isShifted && h.latest.value < snapshot {
			b.fact = fmt.Sprintf("its %s is %d (set at %s), which is below its snapshot at index %d. "+
				"It must raise that index with the snapshot, or check for this case",
				nouns[v], h.latest.value, h.latest.site.Line(), snapshot)
		}
	}
	return b
}

// appending returns the AppendEntries request that has arrived at an instant, or nil.
func (m *memory) appending(at time.Duration) *raftiface.Message {
	if m.request.Kind == 0 || m.request.At != at || m.request.Message.Raft.Kind != raftiface.MessageAppendEntries {
		return nil
	}
	return m.request.Message.Raft
}

// describe returns a fact about the log and the indexes, or nothing if the replica does not report them.
func (m *memory) describe(snapshot int, now time.Duration) []string {
	var values []string
	for _, v := range []Variable{Log, CommitIndex, LastApplied} {
		if h := m.of(v); h != nil {
			name := "the " + nouns[v]
			if v == Log {
				name = "a log of length"
			}
			values = append(values, fmt.Sprintf("%s %d (set at %s)", name, h.latest.value, h.latest.site.Line()))
		}
	}
	if values == nil {
		return nil
	}
	if snapshot > 0 {
		values = append(values, fmt.Sprintf("a snapshot up to index %d", snapshot))
	}
	fact := "the replica had " + strings.Join(values, ", ")
	if request := m.appending(now); request != nil {
		fact += fmt.Sprintf(". It had just received %d entries with PrevLogIndex %d and LeaderCommit %d",
			len(request.Entries), request.Prev.Index, request.Commit)
	}
	return []string{fact}
}

// describeOldCall says if the replica has just received an index that its snapshot contains.
func (m *memory) describeOldCall(snapshot int, now time.Duration) (b blame) {
	if request := m.appending(now); request != nil && request.Prev.Index < snapshot && snapshot > 0 {
		b.fact = fmt.Sprintf("it had just received PrevLogIndex %d, but has a snapshot up to index %d. "+
			"A late request can begin inside the snapshot, and the handler must check that",
			request.Prev.Index, snapshot)
	}
	if call := m.compaction; call.Kind != 0 && call.At == now && call.Index < snapshot {
		b.fact = fmt.Sprintf("its service had just called Snapshot for index %d, but it has received a snapshot up to "+
			"index %d meanwhile. It must ignore such a call", call.Index, snapshot)
	}
	return b
}

// blameOverrun names an assignment that put nextIndex beyond the log of a leader. The first values after its election
// show where the log ends.
func (m *memory) blameOverrun(r *replica, now time.Duration) blame {
	elected := r.elections[0]
	if r.led != elected.term || r.compacted+r.installed.Index > 0 || m.of(Log) == nil {
		return blame{}
	}
	for follower := range r.pairs {
		h := m.histories[slot{NextIndex, follower}]
		first := h.firstChange(func(a *assignment) bool { return a.at > elected.at })
		if first == nil {
			continue
		}
		usual := 1 // nextIndex minus the length of the log, if the follower has all entries
		if log := m.of(Log).lastChange(first.at, nil); log != nil && first.value <= log.value {
			usual = 0
		}
		if last := h.lastChange(now, nil); last.value-m.of(Log).latest.value > usual {
			return blameFor(last, "set nextIndex of replica %d to %d, beyond the end of the leader's log",
				follower, last.value)
		}
	}
	return blame{}
}
