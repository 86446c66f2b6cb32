package hashicorpraft

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// pipeline sends AppendEntries like a TCP connection. Requests arrive and are answered in their
// order. After a loss the connection is broken. Because calls can overtake each other, run makes
// the next call after the previous one has returned.
//
// The pipeline blocks in the same places as the library's own one, so that the same deadlocks
// occur. By default, that one has two requests in flight. Here, one request waits for its reply,
// and the sender of the next one waits.
type pipeline struct {
	send     func(*raft.AppendEntriesRequest, *raft.AppendEntriesResponse) error
	requests chan *appendFuture
	done     chan raft.AppendFuture
	broken   chan struct{} // closed at the first failure
	closed   chan struct{} // closed by Close
	close    sync.Once
	stop     <-chan struct{} // closed by Kill
}

// AppendEntriesPipeline implements [raft.Transport].
func (t *transport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	if !t.pipelines {
		return nil, raft.ErrPipelineReplicationNotSupported
	}

	p := &pipeline{
		send: func(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
			return t.AppendEntries(id, target, args, resp)
		},
		requests: make(chan *appendFuture),
		done:     make(chan raft.AppendFuture),
		broken:   make(chan struct{}),
		closed:   make(chan struct{}),
		stop:     t.stop,
	}
	go p.run()
	return p, nil
}

// run sends the requests and returns their futures, also those of failed requests.
func (p *pipeline) run() {
	for {
		var f *appendFuture
		select {
		case f = <-p.requests:
		case <-p.closed:
			return
		case <-p.stop:
			return
		}
		f.err = p.send(f.args, f.resp)
		if f.err != nil {
			close(p.broken)
		}
		select {
		case p.done <- f:
		case <-p.closed:
			return
		case <-p.stop:
			return
		}
		if f.err != nil {
			return
		}
	}
}

// AppendEntries implements [raft.AppendPipeline].
func (p *pipeline) AppendEntries(
	args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) (raft.AppendFuture, error) {
	f := &appendFuture{start: time.Now(), args: args, resp: resp}
	select {
	case p.requests <- f:
		return f, nil
	case <-p.broken:
		return nil, errNoReply
	case <-p.closed:
	case <-p.stop:
	}
	return nil, raft.ErrPipelineShutdown
}

// Consumer implements [raft.AppendPipeline].
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.done }

// Close implements [raft.AppendPipeline].
func (p *pipeline) Close() error {
	p.close.Do(func() { close(p.closed) })
	return nil
}

// appendFuture is a request in a pipeline. The pipeline returns it when the request is complete,
// so its methods never wait.
type appendFuture struct {
	start time.Time
	args  *raft.AppendEntriesRequest
	resp  *raft.AppendEntriesResponse
	err   error
}

// Error implements [raft.AppendFuture].
func (f *appendFuture) Error() error { return f.err }

// Start implements [raft.AppendFuture].
func (f *appendFuture) Start() time.Time { return f.start }

// Request implements [raft.AppendFuture].
func (f *appendFuture) Request() *raft.AppendEntriesRequest { return f.args }

// Response implements [raft.AppendFuture].
func (f *appendFuture) Response() *raft.AppendEntriesResponse { return f.resp }
