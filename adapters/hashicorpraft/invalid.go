package hashicorpraft

import (
	"math"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// invalidRequestInterval is shorter than an election timeout, so that candidates get some of the requests.
const invalidRequestInterval = 370 * time.Millisecond

// An invalidRequest is an operator's mistake, which the library must refuse in every role and without any effect.
type invalidRequest struct {
	what string
	send func() error
}

func (r *Raft) invalidRequests() []invalidRequest {
	const (
		anyIndex     = 0
		unknownIndex = math.MaxUint64
		stranger     = "stranger"
	)
	address := serverAddress(r.node.transport.me)
	alone := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(address), Address: address}}}

	add := func(id raft.ServerID, address raft.ServerAddress, prevIndex uint64) func() error {
		return func() error { return r.raft.AddNonvoter(id, address, prevIndex, startTimeout).Error() }
	}
	restore := func(meta raft.SnapshotMeta) func() error {
		return func() error { return r.raft.Restore(&meta, strings.NewReader(""), startTimeout) }
	}
	return []invalidRequest{
		{"a second bootstrap", func() error { return r.raft.BootstrapCluster(alone).Error() }},
		{"a server without an ID", add("", stranger, anyIndex)},
		{"a server without an address", add(stranger, "", anyIndex)},
		{"a server with the leader's address", add(stranger, address, anyIndex)},
		{"a change to a configuration that is not the latest", add(stranger, stranger, unknownIndex)},
		{"a snapshot of an unknown version", restore(raft.SnapshotMeta{Version: raft.SnapshotVersionMax + 1})},
	}
}

// sendInvalidRequests sends the invalid requests in turn until Kill. The library does not queue any of them, so one
// that never gets an answer shows as a goroutine leak.
func (r *Raft) sendInvalidRequests() {
	var status statusCheck
	for {
		for _, request := range r.invalidRequests() {
			select {
			case <-time.After(invalidRequestInterval):
			case <-r.node.stop:
				return
			}
			if r.currentTerm() == 0 { // An empty server may be bootstrapped.
				continue
			}

			err := request.send()
			if err == nil {
				r.report("the library accepts %s", request.what)
			}
			status.observe(r)
		}
	}
}
