package raftiface

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"time"
)

// Env contains everything outside the replica that it may use.
type Env struct {
	// Peers are links to all replicas that can become members of the cluster,
	// including this one: Peers[Me]. Unless Features declare Membership, all of
	// them are members at all times.
	Peers []Peer
	// Me is this replica's index in Peers.
	Me int
	// Members is the initial configuration of the cluster, which is in effect
	// before the first entry of the log. It is the same for all replicas and at
	// each start, except that a replica whose disk was lost is not in its own. A
	// replica that is not in it joins later. It starts without saved
	// state. It must not start an election before its log or snapshot says that it
	// is a voter.
	Members Membership
	// Persister holds the state that earlier instances of this replica saved.
	Persister Persister
	// ApplyCh receives committed commands, committed configurations and snapshots.
	// It is unbuffered. The service still receives from it for some time after
	// Kill.
	ApplyCh chan ApplyMsg
	// Rand is the replica's source of random numbers. Its seed depends on the
	// scenario's seed, the replica and the number of restarts. It is not safe for
	// concurrent use.
	Rand *rand.Rand
	// Logf adds a line to the replica's log, which is kept if the scenario fails.
	// It takes the arguments of fmt.Printf, is safe for concurrent use and is never
	// nil.
	Logf func(format string, args ...any)
}

// Implementation describes a Raft to the suites.
type Implementation struct {
	// Name and Version identify the implementation in reports.
	Name, Version string
	// Make starts a replica and returns at once. It is called for every start and
	// restart of every replica. A restarted replica is a new Raft value, which
	// continues from the saved state. Make may already save state and send
	// messages. The replica's handlers are called only after Make has returned.
	Make func(Env) (Raft, error)
	// Features are what the implementation offers beyond Start and GetState.
	// Scenarios that need other features are skipped, and the output says so.
	Features Features
	// Timing is what the suites may assume about elections and heartbeats.
	Timing Timing
	// Sizes are the cluster sizes that the implementation supports; empty means
	// all. Scenarios with other sizes are skipped, and the output says so. For
	// example, a lab's Raft never runs in a cluster of one, two or four.
	Sizes []int
	// ElectionsOnly says that the Raft elects leaders but has no log yet, as after
	// part A of the 6.824 lab. It is given no commands. Each scenario ends when all
	// replicas follow one leader, not with a commit. Scenarios that test more than
	// elections or restart replicas are skipped, and the output says so.
	ElectionsOnly bool
	// TrailingEntries is the number of entries before its snapshot that a replica
	// keeps in its log on purpose. With them, followers that lag only a little need
	// no snapshot (TrailingLogs of hashicorp/raft, SnapshotCatchUpEntries of etcd).
	// The limit on the size of the saved state grows accordingly. With a large
	// value, no scenario sends a snapshot, so also test with a small one.
	TrailingEntries int
	// Translate describes a message in the paper's terms. It gets the method, the
	// content, and whether the message is the reply to a [Peer.Call]. It returns ok
	// false if it does not know the message. The suites compare the messages of a
	// run to find those that no correct Raft sends.
	//
	// Translate may be nil if the fields of the messages have the names of Figure
	// 2, in any spelling. A result names the messages that could not be read. Translate
	// is called on the goroutines that send, and must not keep references to the content.
	Translate func(method string, content any, reply bool) (m Message, ok bool)
	// CallsAtMostOnce means that the Raft relies on a transport, such as gRPC or HTTP,
	// that handles the request of a [Peer.Call] at most once. The network then never
	// duplicates these requests. It still duplicates datagrams.
	CallsAtMostOnce bool
	// Timeout is the real time that a run may take without progress before it
	// fails. 0 means 8 seconds. An implementation that waits for other processes
	// needs more. The whole run may use 20 times as much processor time.
	Timeout time.Duration
	// Efficient means that a scenario fails if the replicas need more messages, bytes
	// or storage than usual implementations. Otherwise the cost is only reported,
	// because a slow Raft can be correct.
	Efficient bool
	// MayLeak means that goroutines may still run after Kill has returned.
	MayLeak bool
	// Known lists expected failures. Their scenarios still run, and the failure is
	// reported as known. A scenario that passes is an error unless the issue is
	// Rare, so that the list stays correct.
	Known []KnownIssue
}

// Supports reports whether the implementation supports clusters of the given size.
func (impl Implementation) Supports(replicas int) bool {
	return len(impl.Sizes) == 0 || slices.Contains(impl.Sizes, replicas)
}

// Features are the optional features that an implementation declares. The suites
// never guess them. The zero value declares none.
type Features struct {
	// Snapshots: the Raft is a [Snapshotter] and sends snapshots to followers that
	// lag behind (section 7).
	Snapshots bool
	// PreVote: a candidate asks whether it could win before it increments its term
	// (thesis, section 9.6).
	PreVote bool
	// CheckQuorum: a leader steps down if it gets no replies from a quorum for an
	// election timeout (thesis, section 6.2).
	CheckQuorum bool
	// ReadIndex: the Raft is a [ReadIndexer] (thesis, section 6.4).
	ReadIndex bool
	// LeaderTransfer: the Raft is a [LeaderTransferrer] (thesis, section 3.10).
	LeaderTransfer bool
	// Membership: the Raft is a [MembershipChanger] and can add or remove one voter
	// at a time (thesis, section 4.1).
	Membership bool
	// JointConsensus: the Raft can add and remove any number of voters in one
	// change (section 6).
	JointConsensus bool
	// Learners: members can be learners, which do not vote (thesis, section 4.2.1).
	// A new member can join as a learner and become a voter later. A voter can
	// become a learner.
	Learners bool
	// UnlockedSaves: while a goroutine of the replica is in [Persister.Save], it
	// holds no mutex that another goroutine waits for. The suites then simulate
	// slow storage by a Save that takes time. Otherwise they delay the replica's
	// messages after each Save, because virtual time cannot pass while a goroutine
	// waits for a mutex. Most Rafts hold theirs while they save.
	UnlockedSaves bool
}

// Lacking returns the names of the features that are needed but not declared, in
// the order of the fields.
func (f Features) Lacking(needed Features) (names []string) {
	has, needs := reflect.ValueOf(f), reflect.ValueOf(needed)
	for i := range needs.NumField() {
		if needs.Field(i).Bool() && !has.Field(i).Bool() {
			names = append(names, needs.Type().Field(i).Name)
		}
	}
	return names
}

// Timing limits how long a scenario waits, in virtual time on a network without
// faults. A zero field has its default.
type Timing struct {
	// Election is the longest time from the loss of a leader until a quorum of
	// connected replicas has a new one. The default is 5 s.
	Election time.Duration
	// Heartbeat is the longest time between two messages of a leader to a follower.
	// The default is 100 ms, or the measured time between heartbeats if that is longer.
	Heartbeat time.Duration
}

// These are the 6.824 lab's values: a new leader within five seconds, and at most
// ten heartbeats per second.
const (
	DefaultElection  = 5 * time.Second
	DefaultHeartbeat = 100 * time.Millisecond
)

// WithDefaults returns t with the lab's values in place of zero fields.
func (t Timing) WithDefaults() Timing {
	if t.Election == 0 {
		t.Election = DefaultElection
	}
	if t.Heartbeat == 0 {
		t.Heartbeat = DefaultHeartbeat
	}
	return t
}

// KnownIssue declares that an implementation fails a scenario, how, and why. Other
// failures of that scenario are not expected.
type KnownIssue struct {
	// Scenario is the scenario's full name, such as "persistence/Figure8". It is
	// empty if the issue may appear in any scenario. Then Rare must be true.
	Scenario string
	// Property is the violated property as failures print it, such as "State
	// Machine Safety".
	Property string
	// Facts is an optional regular expression (package regexp). At least one of the
	// failure's facts must match it.
	Facts string
	// Reason explains in one sentence what is wrong.
	Reason string
	// Address is a link to the reported issue, if there is one.
	Address string
	// Rare says that the scenario fails only with some seeds, or not every time
	// with the same seed.
	Rare bool
}

// Matches reports whether a failure is an instance of this issue. The arguments are the
// scenario's full name, the violated property and the failure's facts.
func (k KnownIssue) Matches(scenario, property string, facts []string) bool {
	if k.Scenario != "" && k.Scenario != scenario || k.Property != property {
		return false
	}
	return k.Facts == "" || slices.ContainsFunc(facts, regexp.MustCompile(k.Facts).MatchString)
}

// Validate returns an error that lists everything in the description that is
// missing or contradictory.
func (impl Implementation) Validate() error {
	var errs []error
	fail := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if impl.Name == "" {
		fail("raftiface: Implementation.Name is empty; reports need a name")
	}
	if impl.Make == nil {
		fail("raftiface: Implementation.Make is nil; it must start a replica")
	}
	if impl.Timing.Election < 0 || impl.Timing.Heartbeat < 0 {
		fail("raftiface: Implementation.Timing has a negative duration: election %v, heartbeat %v",
			impl.Timing.Election, impl.Timing.Heartbeat)
	}
	if impl.Timeout < 0 {
		fail("raftiface: Implementation.Timeout is negative: %v", impl.Timeout)
	}
	t := impl.Timing.WithDefaults()
	if t.Heartbeat >= t.Election {
		fail("raftiface: Implementation.Timing: heartbeat %v is not below election %v", t.Heartbeat, t.Election)
	}
	if f := impl.Features; (f.JointConsensus || f.Learners) && !f.Membership {
		fail("raftiface: Implementation.Features declare JointConsensus %t and Learners %t, but not Membership", f.JointConsensus, f.Learners)
	}
	for _, n := range impl.Sizes {
		if n < 1 {
			fail("raftiface: Implementation.Sizes has %d; a cluster has at least one replica", n)
		}
	}
	for i, k := range impl.Known {
		if k.Property == "" || k.Reason == "" {
			fail("raftiface: Implementation.Known[%d] needs a property and a reason; got %q and %q", i, k.Property, k.Reason)
		}
		if k.Scenario == "" && !k.Rare {
			fail("raftiface: Implementation.Known[%d] names no scenario, so it must be Rare", i)
		}
		if _, err := regexp.Compile(k.Facts); err != nil {
			fail("raftiface: Implementation.Known[%d].Facts is not a regular expression: %w", i, err)
		}
	}
	return errors.Join(errs...)
}
