package machine

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// A refusal is an attempt of a machine to connect to an address where nothing listens.
type refusal struct {
	from    int
	address string
}

// isPrivate reports whether an address with a port only reaches the machine that uses it.
func (c *Cluster) isPrivate(address string) bool {
	parsed, err := netip.ParseAddrPort(address)
	return err == nil && parsed.Addr().IsLoopback() &&
		!slices.ContainsFunc(c.machines, func(m *Machine) bool { return Host(m.number) == parsed.Addr().String() })
}

// DescribeRefusals returns a sentence for each address that has refused a connection since a time. Those of the
// clients come first.
func (c *Cluster) DescribeRefusals(since time.Duration) (sentences []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var ofClients []string
	for r, last := range c.refusals {
		if last < since {
			continue
		}
		text := fmt.Sprintf("connects to %s, where nothing listens", r.address)
		if c.isPrivate(r.address) {
			text += ". This is its own machine; a server is at Node.Host"
		}
		if r.from == c.config.Servers {
			ofClients = append(ofClients, "the client "+text)
		} else {
			sentences = append(sentences, fmt.Sprintf("server %d %s", r.from, text))
		}
	}
	slices.Sort(ofClients)
	slices.Sort(sentences)
	return append(ofClients, sentences...)
}

// DescribeListeners says where the process accepts connections. The text lacks a subject.
func (m *Machine) DescribeListeners() string {
	defer m.lock()()
	if m.instance == nil || len(m.instance.sockets.listeners) == 0 {
		return "does not listen for connections"
	}
	var addresses []string
	for _, l := range m.instance.sockets.listeners {
		if m.cluster.isPrivate(l.address) {
			l.address += " (which other machines cannot reach; use Node.Host)"
		}
		addresses = append(addresses, l.address)
	}
	return "listens on " + strings.Join(addresses, ", ")
}

// HasAcceptedClient reports whether a TCP connection of the clients has ever found a listener on this machine.
func (m *Machine) HasAcceptedClient() bool {
	defer m.lock()()
	return m.hasAcceptedClient
}
