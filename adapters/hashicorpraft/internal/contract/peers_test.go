package contract

import (
	"io"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

type callKind string

const (
	preVoteCall    callKind = "RequestPreVote"
	voteCall       callKind = "RequestVote"
	heartbeatCall  callKind = "heartbeat"
	appendCall     callKind = "AppendEntries"
	snapshotCall   callKind = "InstallSnapshot"
	timeoutNowCall callKind = "TimeoutNow"
)

// A call is a request of the server, and the peer's reply.
type call struct {
	kind        callKind
	to          raft.ServerID
	address     raft.ServerAddress
	request     any
	prev, last  uint64 // the indexes before and at the end of its entries or snapshot
	isPipelined bool

	term       uint64
	ok         bool
	isMismatch bool   // the peer lacks the entry at prev
	logEnd     uint64 // the peer's last index
	err        error
}

// A script changes the reply that a healthy peer would give.
type script func(*call)

func healthy(*call)       {}
func unreachable(c *call) { c.err = errInjected }
func rejects(c *call)     { c.ok = false }

const laterTerm = 9

func hasLaterTerm(c *call) {
	c.term = laterTerm
	c.ok = false
}

// losesEndingAt loses the requests whose entries end at an index.
func losesEndingAt(index uint64) script {
	return func(c *call) {
		if c.last == index {
			unreachable(c)
		}
	}
}

// on restricts a script to one kind of call.
func on(kind callKind, s script) script {
	return func(c *call) {
		if c.kind == kind {
			s(c)
		}
	}
}

// only restricts a script to some peers.
func only(s script, peers ...raft.ServerID) script {
	return func(c *call) {
		if slices.Contains(peers, c.to) {
			s(c)
		}
	}
}

// A transport plays all peers of the server. Their logs are empty at first.
type transport struct {
	*environment
	inbox     chan raft.RPC
	fastPath  func(raft.RPC)
	pipelines bool

	mu      sync.Mutex
	scripts []script
	calls   calls
	logEnds map[raft.ServerID]uint64
}

func newTransport(env *environment) *transport {
	return &transport{environment: env, inbox: make(chan raft.RPC, 1), logEnds: map[raft.ServerID]uint64{}}
}

// answer sets how the peers reply from now on.
func (t *transport) answer(scripts ...script) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.scripts = scripts
}

func (t *transport) logEnd(peer raft.ServerID) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.logEnds[peer]
}

type calls []call

// takeCalls returns the calls that have ended since it was last called.
func (t *transport) takeCalls() calls {
	t.mu.Lock()
	defer t.mu.Unlock()
	taken := t.calls
	t.calls = nil
	return taken
}

func (all calls) of(kind callKind, to raft.ServerID) calls {
	return slices.DeleteFunc(slices.Clone(all), func(c call) bool { return c.kind != kind || c.to != to })
}

// exchange completes a call with its reply.
func (t *transport) exchange(c call) call {
	if c.address == t.LocalAddr() {
		panic("the server sends itself " + c.kind)
	}
	time.Sleep(latency)

	t.mu.Lock()
	defer t.mu.Unlock()
	c.logEnd = t.logEnds[c.to]
	c.isMismatch = c.prev > c.logEnd
	c.ok = !c.isMismatch
	for _, script := range t.scripts {
		script(&c)
	}

	t.calls = append(t.calls, c)
	if c.err != nil {
		return call{err: c.err}
	}
	if c.ok {
		t.logEnds[c.to] = max(c.logEnd, c.last)
	}
	return c
}

func (t *transport) AppendEntries(
	id raft.ServerID, at raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	return t.append(call{to: id, address: at}, req, resp)
}

func (t *transport) append(c call, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	c.request = *req
	c.term = req.Term
	c.prev = req.PrevLogEntry
	c.last = c.prev + uint64(len(req.Entries))
	c.kind = appendCall
	if c.last == 0 && req.LeaderCommitIndex == 0 {
		c.kind = heartbeatCall
	}

	c = t.exchange(c)
	*resp = raft.AppendEntriesResponse{Term: c.term, Success: c.ok, LastLog: c.logEnd, NoRetryBackoff: c.isMismatch}
	return c.err
}

func (t *transport) RequestVote(
	id raft.ServerID, at raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	c := t.exchange(call{kind: voteCall, to: id, address: at, request: *req, term: req.Term})
	*resp = raft.RequestVoteResponse{Term: c.term, Granted: c.ok}
	return c.err
}

func (t *transport) RequestPreVote(
	id raft.ServerID, at raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	c := t.exchange(call{kind: preVoteCall, to: id, address: at, request: *req, term: req.Term})
	*resp = raft.RequestPreVoteResponse{Term: c.term, Granted: c.ok}
	return c.err
}

func (t *transport) InstallSnapshot(id raft.ServerID, at raft.ServerAddress,
	req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, _ io.Reader,
) error {
	c := t.exchange(call{kind: snapshotCall, to: id, address: at, term: req.Term, last: req.LastLogIndex})
	*resp = raft.InstallSnapshotResponse{Term: c.term, Success: c.ok}
	return c.err
}

func (t *transport) TimeoutNow(
	id raft.ServerID, at raft.ServerAddress, _ *raft.TimeoutNowRequest, _ *raft.TimeoutNowResponse,
) error {
	return t.exchange(call{kind: timeoutNowCall, to: id, address: at}).err
}

func (t *transport) Consumer() <-chan raft.RPC                                { return t.inbox }
func (t *transport) LocalAddr() raft.ServerAddress                            { return address("a") }
func (t *transport) EncodePeer(_ raft.ServerID, at raft.ServerAddress) []byte { return []byte(at) }
func (t *transport) DecodePeer(at []byte) raft.ServerAddress                  { return raft.ServerAddress(at) }
func (t *transport) SetHeartbeatHandler(handler func(raft.RPC))               { t.fastPath = handler }

func (t *transport) AppendEntriesPipeline(id raft.ServerID, at raft.ServerAddress) (raft.AppendPipeline, error) {
	if !t.pipelines {
		return nil, raft.ErrPipelineReplicationNotSupported
	}
	// The library stops reading replies after a rejection, so they need room.
	const maxUnread = 64
	return &pipeline{
		resource: t.acquire(), transport: t, template: call{to: id, address: at, isPipelined: true},
		replies: make(chan raft.AppendFuture, maxUnread),
	}, nil
}

// A pipeline has one request in flight.
type pipeline struct {
	resource
	transport *transport
	template  call
	replies   chan raft.AppendFuture
}

func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.replies }

func (p *pipeline) AppendEntries(
	req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) (raft.AppendFuture, error) {
	future := appendFuture{time.Now(), req, resp}
	if err := p.transport.append(p.template, req, resp); err != nil {
		return nil, err
	}
	p.replies <- future
	return future, nil
}

type appendFuture struct {
	start time.Time
	req   *raft.AppendEntriesRequest
	resp  *raft.AppendEntriesResponse
}

func (f appendFuture) Error() error                          { return nil }
func (f appendFuture) Start() time.Time                      { return f.start }
func (f appendFuture) Request() *raft.AppendEntriesRequest   { return f.req }
func (f appendFuture) Response() *raft.AppendEntriesResponse { return f.resp }
