package services

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/raftiface"
)

// Clients only see the state of the leader, and only a part of it. So servers may differ long before an answer is
// wrong. Their snapshots show that at once, if the service has [serviceiface.Service.State].

// equalStates counts the comparisons among the promises of a run.
const equalStates sim.Promise = "equal-states"

// states has the first state that was saved for each group and index.
type states struct {
	mu       sync.Mutex
	first    map[[2]int]*savedState
	isUnread atomic.Bool // A message cannot be read, so each snapshot may be a copy of the leader's.
}

type savedState struct {
	text          string
	server, start int
	isShared      bool // another instance has reached the same state by itself
}

// A comparingDisk compares each new snapshot of an instance with those of the others.
type comparingDisk struct {
	raftiface.Persister
	c  *Services
	in *sim.Instance

	mu   sync.Mutex
	last []byte
}

// diskOf returns the disk for the code of an instance.
func (c *Services) diskOf(in *sim.Instance) raftiface.Persister {
	if c.service.State == nil {
		return in.Disk
	}
	c.ExpectPromise(equalStates)
	return &comparingDisk{Persister: in.Disk, c: c, in: in, last: in.Disk.ReadSnapshot()}
}

// Save implements [raftiface.Persister].
func (d *comparingDisk) Save(raftState, snapshot []byte) {
	d.mu.Lock()
	isNew := len(snapshot) > 0 && !bytes.Equal(snapshot, d.last)
	if isNew {
		d.last = append(d.last[:0], snapshot...)
	}
	d.mu.Unlock()
	if isNew && !d.in.IsDown() {
		d.in.Call("Service.State", func() { d.c.compareState(d.in, snapshot) })
	}
	d.Persister.Save(raftState, snapshot)
}

// compareState fails the run if another instance had another state at the index of a snapshot.
func (c *Services) compareState(in *sim.Instance, snapshot []byte) {
	index, text, err := c.service.State(snapshot)
	if err != nil || index < 1 {
		err = cmp.Or(err, fmt.Errorf("the index is %d, want at least 1", index))
		c.Report(c.FailureFrom(rules.ContractMake, err, fmt.Sprintf(
			"Service.State cannot read a snapshot of server %d, of %d bytes: %v", in.Node, len(snapshot), err)))
		return
	}
	group, _ := c.place(in.Node)
	own := &savedState{text: text, server: in.Node, start: in.Start}
	isCopy := c.ReceivedSnapshot(in.Node) == index || c.states.isUnread.Load()
	switch other, equalAt := c.states.add(group, index, own, isCopy); {
	case other == own, other.text == text && isCopy: // A copy of the leader's snapshot proves nothing.
	case other.text == text:
		c.CountPromise(equalStates)
	default:
		differ, before := "differ", "no lower index was compared"
		if equalAt > 0 {
			before = fmt.Sprintf("the states at index %d were equal, and no index between these was compared", equalAt)
		}
		if equalAt == index-1 && equalAt > 0 {
			differ, before = "first differ", fmt.Sprintf("the states at index %d were equal", equalAt)
		}
		f := c.Failure(rules.EqualStates, fmt.Sprintf("the states of %v and %v %s at index %d\n  %s\n  %s",
			other, own, differ, index, other.excerpt(text), own.excerpt(other.text)))
		f.What = append(f.What, before)
		c.Report(f)
	}
}

// add returns the first state at an index. If that differs, it also returns the highest lower index with equal states.
func (s *states) add(group, index int, own *savedState, isCopy bool) (first *savedState, equalAt int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	first = s.first[[2]int{group, index}]
	switch {
	case first == nil:
		s.first[[2]int{group, index}] = own
		return own, 0
	case first.text == own.text:
		first.isShared = first.isShared || !isCopy
		return first, 0
	}
	for at, state := range s.first {
		if at[0] == group && at[1] < index && state.isShared {
			equalAt = max(equalAt, at[1])
		}
	}
	return first, equalAt
}

func (s *savedState) String() string { return fmt.Sprintf("server %d (start %d)", s.server, s.start) }

// excerpt returns the part of the state around its first difference to another text.
func (s *savedState) excerpt(other string) string {
	const around = 40
	at := 0
	for at < min(len(s.text), len(other)) && s.text[at] == other[at] {
		at++
	}
	from, to := max(0, at-around), min(len(s.text), at+around)
	part := strings.Repeat("…", min(1, from)) + s.text[from:to] + strings.Repeat("…", min(1, len(s.text)-to))
	return fmt.Sprintf("server %d: %#q", s.server, part)
}
