package contract

import (
	"bytes"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"
)

const (
	latency = time.Millisecond // of a call to a peer
	moment  = 20 * latency     // enough for a few calls, but shorter than any timeout in the configuration
	timeout = time.Second      // the default HeartbeatTimeout and ElectionTimeout; a timer takes up to twice as long
	forever = 30 * timeout     // longer than any backoff
)

// A server is the library under test, with the ID "a", and everything around it.
type server struct {
	*raft.Raft // nil before start
	*require.Assertions
	*environment

	// A test may change these before start.
	config  *raft.Config
	members []raft.Server // the initial configuration; nil leaves the stores empty
	machine raft.FSM      // fsm, or a wrapper with other capabilities

	fsm       *fsm
	store     *store
	snapshots *snapshotStore
	peers     *transport
}

// run runs a subtest with a server that has not started yet. Afterwards the library must release everything.
func run(t *testing.T, name string, test func(*server)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := newServer(t)
			defer s.stop()
			test(s)
		})
	})
}

func newServer(t *testing.T) *server {
	env := &environment{}
	s := &server{
		Assertions: require.New(t), environment: env, config: raft.DefaultConfig(),
		members:   []raft.Server{voter("a"), nonvoter("n"), voter("b"), voter("c")},
		fsm:       &fsm{environment: env},
		store:     &store{environment: env, InmemStore: raft.NewInmemStore()},
		snapshots: &snapshotStore{environment: env},
		peers:     newTransport(env),
	}
	s.machine = s.fsm
	s.config.LocalID = "a"
	s.config.Logger = hclog.NewNullLogger()
	s.config.MaxAppendEntries = 3
	s.config.TrailingLogs = 0
	return s
}

func address(id raft.ServerID) raft.ServerAddress { return raft.ServerAddress(id + ":1") }

func voter(id raft.ServerID) raft.Server { return raft.Server{ID: id, Address: address(id)} }

func nonvoter(id raft.ServerID) raft.Server {
	return raft.Server{ID: id, Address: address(id), Suffrage: raft.Nonvoter}
}

func configuration(servers ...raft.Server) raft.Configuration {
	return raft.Configuration{Servers: servers}
}

// start starts or restarts the server as a follower that knows no leader.
func (s *server) start() {
	if s.Raft != nil {
		s.NoError(s.await(s.Shutdown()))
		s.fsm.state.Store(nil)
	} else if s.members != nil {
		s.NoError(raft.BootstrapCluster(s.config, s.store, s.store, s.snapshots, s.peers, configuration(s.members...)))
	}

	var err error
	s.Raft, err = raft.NewRaft(s.config, s.machine, s.store, s.store, s.snapshots, s.peers)
	s.NoError(err)
	pause(moment)
}

// follow starts the server as a follower of b in term 2. Its log ends with the commands x, y and z at the indexes 2 to
// 4, of which x is committed.
func (s *server) follow() {
	s.start()
	s.True(s.append(appendRequest(2, 1, 1, 2, commands("xyz")...)).Success)
}

// campaign starts the server as a candidate that reaches no peer.
func (s *server) campaign() {
	s.peers.answer(unreachable)
	s.start()
	s.becomes(raft.Candidate, 2*timeout)
}

// lead starts the server as the leader of term 2, whose no-op entry at index 2 is committed.
func (s *server) lead() {
	s.start()
	s.becomes(raft.Leader, 2*timeout)
	pause(moment)
	s.EqualValues(2, s.CommitIndex(), "the commit index of a new leader")
	s.peers.takeCalls()
}

// roles has a way to start the server in each role.
var roles = map[string]func(*server){
	"follower": (*server).follow, "candidate": (*server).campaign, "leader": (*server).lead,
}

func (s *server) stop() {
	s.NoError(s.await(s.Shutdown()))
	pause(forever)
	s.knowsLeader("")
	s.Zero(s.open.Load(), "sinks, readers, FSM snapshots or pipelines that were never closed")
	s.False(s.isFaultPending.Load(), "the library never made the call that should fail or be slow")
}

// pause lets virtual time pass, and then lets the library finish what is due.
func pause(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (s *server) becomes(want raft.RaftState, limit time.Duration) {
	for start := time.Now(); s.State() != want && time.Since(start) < limit; {
		pause(moment)
	}
	s.Equal(want, s.State(), "the role after %v", limit)
}

// async makes a blocking call on another goroutine, and returns a channel for its result.
func async(call func() error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- call() }()
	return result
}

// receive receives from a channel, and fails the test if nothing arrives.
func receive[T any](s *server, ch <-chan T) (value T) {
	select {
	case value = <-ch:
	case <-time.After(forever):
		s.FailNow("the library never answers")
	}
	synctest.Wait()
	return value
}

func (s *server) await(future raft.Future) error { return receive(s, async(future.Error)) }

// promptly is like await for a future that must not wait for any timer.
func (s *server) promptly(future raft.Future) error {
	start := time.Now()
	err := s.await(future)
	s.LessOrEqual(time.Since(start), moment, "the time until the result %v", err)
	return err
}

// commit commits one command for each letter.
func (s *server) commit(letters string) {
	for _, entry := range commands(letters) {
		s.NoError(s.promptly(s.Apply(entry.Data, timeout)))
	}
}

func (s *server) restore(meta raft.SnapshotMeta, content string) error {
	return receive(s, async(func() error { return s.Restore(&meta, bytes.NewBufferString(content), 0) }))
}

// stat returns a number from Stats.
func (s *server) stat(name string) int {
	n, err := strconv.Atoi(s.Stats()[name])
	s.NoError(err)
	return n
}

func (s *server) is(role raft.RaftState, term uint64) {
	s.Equal(role, s.State(), "the role")
	s.EqualValues(term, s.stat("term"), "the term")
	saved, _ := s.store.InmemStore.GetUint64([]byte("CurrentTerm"))
	s.Equal(term, saved, "the saved term")
}

// knowsLeader checks LeaderWithID. The ID "" means no leader.
func (s *server) knowsLeader(want raft.ServerID) {
	at, id := s.LeaderWithID()
	s.Equal(want, id, "the leader's ID")
	if want == "" {
		s.Empty(at, "the leader's address")
	} else {
		s.Equal(address(want), at, "the leader's address")
	}
}

func (s *server) hasMembers(want ...raft.Server) {
	s.ElementsMatch(want, s.GetConfiguration().Configuration().Servers, "the latest configuration")
}

// membersWith returns the initial configuration with one more server.
func (s *server) membersWith(added raft.Server) []raft.Server {
	return append(slices.Clone(s.members), added)
}

// hasLog checks the bounds of the log store, which are 0 if it is empty.
func (s *server) hasLog(wantFirst, wantLast uint64) {
	first, _ := s.store.InmemStore.FirstIndex()
	last, _ := s.store.InmemStore.LastIndex()
	s.Equal([]uint64{wantFirst, wantLast}, []uint64{first, last}, "the first and last index of the log")
}

// hasSnapshot checks the metadata of the latest snapshot.
func (s *server) hasSnapshot(index, term uint64, members []raft.Server, membersIndex uint64) {
	latest := s.snapshots.latest.Load()
	s.NotNil(latest, "the latest snapshot")
	s.Equal(index, latest.meta.Index, "the snapshot's index")
	s.Equal(term, latest.meta.Term, "the snapshot's term")
	s.ElementsMatch(members, latest.meta.Configuration.Servers, "the snapshot's configuration")
	s.Equal(membersIndex, latest.meta.ConfigurationIndex, "the index of the snapshot's configuration")
	s.EqualValues(index, s.stat("last_snapshot_index"))
}
