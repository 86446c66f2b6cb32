package rules

import "time"

// longSearchSteps is the number of steps after which a [logSearch] can explain a delay.
const longSearchSteps = 20

// A logSearch follows the attempts of leaders to find the last entry that a follower shares with them (§5.3). It begins
// with a rejection, and lasts until the follower accepts entries, which may take many terms.
type logSearch struct {
	// steps counts the rejections after which a leader went back to an index that it had not tried.
	steps int
	// repeats counts the times that a leader went back by one to an index that it had already tried.
	repeats     int
	hasRejected bool // since the latest step

	// These fields describe the requests of the latest leader.
	term    int
	tried   map[int]bool // by PrevLogIndex
	highest int          // the highest key of tried
	latest  int          // the PrevLogIndex of the latest request
}

// addRequest records an AppendEntries request, and reports whether it is a step.
func (l *logSearch) addRequest(term, prev int) (isStep bool) {
	if !l.hasRejected || term < l.term {
		return false
	}
	if term > l.term || l.tried == nil {
		l.term = term
		l.tried = map[int]bool{}
		l.highest = 0
	}

	isStep = prev < l.highest && !l.tried[prev]
	if prev == l.latest-1 && l.tried[prev] {
		l.repeats++
	}

	l.latest = prev
	l.tried[prev] = true
	l.highest = max(l.highest, prev)
	if isStep {
		l.steps++
		l.hasRejected = false
	}
	return isStep
}

// trackSearchRequest adds an AppendEntries request to the logSearch of its receiver.
func (m *model) trackSearchRequest(s sentMessage) {
	search := &m.replicas[s.to].search
	isStep := search.addRequest(s.Term, s.Prev.Index)
	losesProgress := search.repeats > search.steps // Late replies cause some repeats too.
	if isStep && search.steps >= longSearchSteps && !losesProgress {
		m.lastBacktrack = s.event.At
	}
}

// trackSearchReply adds a reply to the logSearch of its sender. An accepted heartbeat does not end the search, because
// it may name any entry, or none.
func (m *model) trackSearchReply(s sentMessage) {
	search := &m.replicas[s.from].search
	isOneWay := s.event.Message.Request == nil
	switch {
	case !s.Yes:
		search.hasRejected = true
	case isOneWay && s.Match > 0, s.request != nil && len(s.request.Entries) > 0:
		*search = logSearch{}
	}
}

// LastBacktrack returns when a leader last took a step in a long search for the entry at which a follower's log
// matches its own, or 0. Steps do not count while the search consists mostly of repeats.
func (c *Checker) LastBacktrack() (at time.Duration) {
	for _, m := range c.models {
		at = max(at, m.lastBacktrack)
	}
	return at
}
