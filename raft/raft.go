package raft

import (
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"sync"

	"github.com/raftcheck/raftcheck/raftiface"
)

const (
	name    = "raftcheck/raft"
	version = "v0.1.0"
)

// noVote is the value of votedFor if this server has not voted in the current term.
const noVote = -1

// Raft is one server of a cluster. The methods RequestVote, AppendEntries and
// InstallSnapshot handle the paper's RPCs. All methods are safe for concurrent use.
type Raft struct {
	// These fields do not change after New.
	peers     []raftiface.Peer // links to all servers, peers[me] unused
	me        int              // this server's index in peers
	persister raftiface.Persister
	applyCh   chan raftiface.ApplyMsg
	logf      func(format string, args ...any)
	killed    chan struct{} // closed by Kill

	mu sync.Mutex // guards all fields below; never held while waiting

	// Persistent state on all servers. It is saved before any message depends on it.
	currentTerm int     // latest term this server has seen; never decreases
	votedFor    int     // candidate that received this server's vote in currentTerm, or noVote
	log         raftLog // entries after the snapshot; terms never decrease and are at most currentTerm
	snapshot    []byte  // service state at log.base; nil if log.base is 0 (§7)

	// Volatile state on all servers.
	commitIndex int // highest index known to be committed; from log.base to log.lastIndex(); never decreases
	lastApplied int // highest index delivered; ≤ commitIndex; below log.base only until the snapshot is delivered

	// Volatile state on leaders, reinitialized after election.
	progress []progress // nextIndex and matchIndex of each follower; progress[me] is unused; nil unless leader

	// The role and its state (Figure 4).
	role          role
	votes         []bool     // servers that voted for this candidate in currentTerm
	electionTimer timer      // starts an election when it expires; stopped on leaders
	rand          *rand.Rand // used only for election timeouts
	applyCond     sync.Cond  // signalled when commitIndex exceeds lastApplied, and by Kill

	extensions // state that the thesis adds
}

var (
	_ raftiface.Raft        = (*Raft)(nil)
	_ raftiface.Snapshotter = (*Raft)(nil)
)

// Implementation describes this Raft to the suites.
func Implementation() raftiface.Implementation {
	return raftiface.Implementation{
		Name:    name,
		Version: version,
		Make: func(env raftiface.Env) (raftiface.Raft, error) {
			r, err := New(env)
			if err != nil {
				return nil, err
			}
			return r, nil
		},
		Features: raftiface.Features{Snapshots: true},
		Options: raftiface.Options{
			Timing: raftiface.Timing{
				Election:  raftiface.DefaultElection,
				Heartbeat: heartbeatInterval,
			},
			MaxMessage: 1 << 20,
			Efficient:  true,
		},
	}
}

// Make starts a server with the signature of the MIT 6.824 labs. Its random numbers
// differ from run to run. It panics where [New] returns an error.
func Make(peers []raftiface.Peer, me int, persister raftiface.Persister, applyCh chan raftiface.ApplyMsg) *Raft {
	r, err := New(raftiface.Env{
		Peers:     peers,
		Me:        me,
		Persister: persister,
		ApplyCh:   applyCh,
		Rand:      rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
	})
	if err != nil {
		panic(err)
	}
	return r
}

// New starts a server and returns at once. The server continues from the state in
// env.Persister. New returns an error if env or that state is invalid. Env.Logf may
// be nil.
func New(env raftiface.Env) (*Raft, error) { return start(env, extensions{}) }

// start is New for a server with extensions.
func start(env raftiface.Env, ext extensions) (*Raft, error) {
	if err := validate(env); err != nil {
		return nil, err
	}
	r := &Raft{
		peers:      env.Peers,
		me:         env.Me,
		persister:  env.Persister,
		applyCh:    env.ApplyCh,
		logf:       env.Logf,
		killed:     make(chan struct{}),
		rand:       env.Rand,
		extensions: ext,
	}
	if r.logf == nil {
		r.logf = func(string, ...any) {}
	}
	if err := r.restore(); err != nil {
		return nil, err
	}
	if err := r.initMembers(env); err != nil {
		return nil, err
	}
	r.applyCond.L = &r.mu

	r.mu.Lock()
	defer r.mu.Unlock()
	r.electionTimer = newTimer(r.handleElectionTimeout)
	r.resetElectionTimer()
	go r.applyCommitted()
	return r, nil
}

func validate(env raftiface.Env) error {
	if len(env.Peers) == 0 {
		return errors.New("raft: Env.Peers is empty; a cluster has at least one server")
	}
	if env.Me < 0 || env.Me >= len(env.Peers) {
		return fmt.Errorf("raft: Env.Me is %d, with %d peers", env.Me, len(env.Peers))
	}
	for i, p := range env.Peers {
		if p == nil && i != env.Me {
			return fmt.Errorf("raft: Env.Peers[%d] is nil", i)
		}
	}
	if env.Persister == nil {
		return errors.New("raft: Env.Persister is nil")
	}
	if env.ApplyCh == nil {
		return errors.New("raft: Env.ApplyCh is nil")
	}
	if env.Rand == nil {
		return errors.New("raft: Env.Rand is nil")
	}
	return nil
}

// Start implements [raftiface.Raft]. It panics if command cannot be encoded with
// gob, because such a command can be neither saved nor sent.
func (r *Raft) Start(command any) (index, term int, isLeader bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.role != leader || r.isTransferring() {
		return 0, r.currentTerm, false
	}
	r.log.append(LogEntry{Term: r.currentTerm, Command: command})
	r.persist() // before the entry is sent, and before this server counts towards its quorum
	if r.quorum() == 1 {
		r.advanceCommitIndex()
	}
	for peer := range r.others() {
		r.replicate(peer)
	}
	return r.log.lastIndex(), r.currentTerm, true
}

// GetState implements [raftiface.Raft].
func (r *Raft) GetState() (term int, isLeader bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.currentTerm, r.role == leader
}

// Kill implements [raftiface.Raft]. A killed server sends nothing, saves nothing
// and does not reply.
func (r *Raft) Kill() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.role != dead {
		r.becomeDead()
	}
}

// others yields the indexes of all members except this server, in ascending order.
func (r *Raft) others() iter.Seq[int] {
	return func(yield func(int) bool) {
		for peer := range r.peers {
			if peer != r.me && r.members.Has(peer) && !yield(peer) {
				return
			}
		}
	}
}
