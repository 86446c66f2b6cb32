package faults

import (
	"fmt"
	"time"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/linux/machine"
	"github.com/raftcheck/raftcheck/internal/sim"
)

// ResetConnections resets all TCP connections of a server.
func (f *Injector) ResetConnections(server int) {
	f.reset(server, "connections", (*machine.Machine).ResetConnections)
}

// ResetPeerConnections resets the TCP connections between a server and the other servers.
func (f *Injector) ResetPeerConnections(server int) {
	f.reset(server, "peer connections", (*machine.Machine).ResetPeerConnections)
}

func (f *Injector) reset(server int, what string, reset func(*machine.Machine) (connections int)) {
	text := fmt.Sprintf("reset the %s of server %d", what, server)
	f.injectIfUp(server, outcome.ResetFault, text, func(*sim.Instance) {
		connections := reset(f.cluster.Servers[server].Machine)
		if connections > 0 {
			f.sim.CountFault()
		}
	})
}

// StallConnection lets a server send some more bytes to other servers. The connection that has the next byte then
// stalls for the time d, and continues.
func (f *Injector) StallConnection(server, bytes int, d time.Duration) {
	f.stall(server, "continues", machine.Stall{Bytes: bytes, For: d})
}

// BreakConnection is like [Injector.StallConnection], but the connection is reset instead of continuing.
func (f *Injector) BreakConnection(server, bytes int, d time.Duration) {
	f.stall(server, "is reset", machine.Stall{Bytes: bytes, For: d, Fails: true})
}

func (f *Injector) stall(server int, ending string, s machine.Stall) {
	s.Began = func(c machine.Connection, passed, size int) {
		f.sim.CountFault()
		f.sim.Note("the %v stalls after %d of %d bytes that server %d has just written, and %s after %v",
			c, passed, size, server, ending, s.For)
	}
	text := fmt.Sprintf("a connection of server %d will stall when the server has sent %d more bytes", server, s.Bytes)
	f.sim.Inject("stall-connection", []int{server}, text, func() {
		f.cluster.Servers[server].Machine.StallConnection(s)
	})
}

// HoldReplies delays what other servers send on the connections that a server dials.
func (f *Injector) HoldReplies(server int) {
	text := fmt.Sprintf("hold the replies on the connections that server %d has dialed to other servers", server)
	f.sim.Inject("hold-replies", []int{server}, text, func() {
		f.sim.CountFault()
		f.cluster.Servers[server].Machine.HoldReplies()
	})
}

// ReleaseReplies reverts [Injector.HoldReplies] for all servers.
func (f *Injector) ReleaseReplies() {
	f.sim.InjectOrHeal(true, "release-replies", nil, "release the held replies", func() {
		for _, s := range f.cluster.Servers {
			s.Machine.ReleaseReplies()
		}
	})
}

// PassReplies lets the first n held packets of each connection arrive.
func (f *Injector) PassReplies(n int) {
	text := fmt.Sprintf("let %d of the held packets of each connection arrive", n)
	f.sim.Inject("pass-replies", nil, text, func() {
		for _, s := range f.cluster.Servers {
			s.Machine.PassReplies(n)
		}
	})
}
