package programs

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/raftcheck/raftcheck/internal/rules"
)

// ErrSilentClient is wrapped by the error of an operation if the user's client command has long stopped replying, even
// with errors. A cluster that then seems unavailable may well be working.
var ErrSilentClient = errors.New("the client command does not reply")

// findSilentServers asks each server for a read before the faults begin. Many correct programs answer only at their
// leader, so a server that does not answer now need not answer later either.
func (c *Programs) findSilentServers(client *port) {
	silent := c.members()
	askAll := func() bool {
		silent = slices.DeleteFunc(silent, func(server int) bool {
			_, ok := client.GetFrom(server, firstKey)
			return ok
		})
		return len(silent) == 0
	}
	client.Retry(c.timing.Election, askAll)

	// A server that is still computing would have answered on a faster host, so it must not pass for such a follower.
	isComputing := func(server int) bool { return c.servers[server].machine.WasPreempted() }
	if slices.ContainsFunc(silent, isComputing) {
		client.Retry(c.patience(), func() bool { return askAll() || !slices.ContainsFunc(silent, isComputing) })
	}
	if i := slices.IndexFunc(silent, isComputing); i >= 0 {
		c.FailWith(c.failureOfLimit(fmt.Sprintf("server %d has computed for seconds without waiting, and has not "+
			"answered within %v. That may be due to the speed of this host", silent[i], c.patience())))
	}

	c.isAnsweredByAll = len(silent) == 0
}

// describeSilentServers returns a note for each member that has not answered any operation of the run.
func (c *Programs) describeSilentServers() (notes []string) {
	for _, i := range c.members() {
		s := c.servers[i]
		var answeredAt time.Duration
		s.update(func() { answeredAt = s.answeredAt })
		if answeredAt > 0 {
			continue
		}

		note := fmt.Sprintf("server %d never answered an operation", i)
		if !s.machine.HasAcceptedClient() {
			note = fmt.Sprintf("WARNING: server %d NEVER accepted a connection from a client, "+
				"so it may not have joined the cluster", i)
		}
		notes = append(notes, note+". Its last error was: "+c.lastErrorOf(i))
	}
	return notes
}

// ephemeralNumber matches the ports and IDs that would make the same note differ from run to run.
var ephemeralNumber = regexp.MustCompile(`\d{5,}`)

// lastErrorOf returns the latest error that the client has returned for a server.
func (c *Programs) lastErrorOf(server int) string {
	c.requests.mu.Lock()
	defer c.requests.mu.Unlock()

	last := &clientError{text: "none"}
	for _, e := range c.requests.errors {
		if e.server == server && e.last >= last.last {
			last = e
		}
	}
	return ephemeralNumber.ReplaceAllString(strings.TrimSpace(last.text), "…")
}

// blameClient makes a liveness failure one of the client, if the servers have had no chance to answer since a time.
func (c *Programs) blameClient(f *rules.Failure, since time.Duration) {
	if mismatch := c.describePortMismatch(); mismatch != "" {
		f.Property = rules.ContractProgram
		f.What = append(f.What, mismatch)
		return
	}
	isOpen := func(server int) bool { return !c.servers[server].machine.IsClosedToClients() }
	if !slices.ContainsFunc(c.members(), isOpen) {
		return
	}

	r := &c.requests
	r.mu.Lock()
	silence := r.silence
	hasErrors := slices.ContainsFunc(r.errors, func(e *clientError) bool { return e.last > since })
	r.mu.Unlock()

	var reason string
	switch {
	case silence != "":
		reason = silence
	case !slices.ContainsFunc(c.members(), c.mayBeServing): // A correct client may back off from a dead cluster.
		return
	case hasErrors && max(time.Duration(c.clientSentAt.Load()), c.machines.ClientDialedAt()) < since:
		reason = fmt.Sprintf("the client has returned errors without sending anything to a server since %.3fs",
			since.Seconds())
	default:
		return
	}
	f.Property = rules.ClientError
	f.What = append(f.What, reason)
}

// mayBeServing reports whether a server might answer a client that asked. It is false if the port is closed, or if the
// server got requests while the run waited for it, and sent nothing back.
func (c *Programs) mayBeServing(server int) bool {
	s := c.servers[server]
	waitBegan := c.Now() - c.patience()
	isMute := false
	s.update(func() { isMute = s.askedAt >= waitBegan && s.repliedAt < waitBegan })

	// Until the cluster has answered once, the client may be sending incomplete requests.
	return !s.machine.IsClosedToClients() && !(isMute && c.hasFormed.Load())
}

// describePortMismatch returns "" unless the servers keep running, and have only ever listened on other ports than
// those that the client dials.
func (c *Programs) describePortMismatch() string {
	dialed, opened := c.machines.Ports()
	isOpened := func(port uint16) bool { return slices.Contains(opened, port) }
	if c.wasAsked.Load() || len(dialed) == 0 || len(opened) == 0 || slices.ContainsFunc(dialed, isOpened) {
		return ""
	}

	for _, s := range c.servers {
		wasRestarted := false
		s.update(func() { wasRestarted = s.wasRestarted })
		if wasRestarted {
			return ""
		}
	}
	return fmt.Sprintf("the client dials the ports %v, but the servers have only listened on %v. Either the client "+
		"has the wrong port, or the servers never got far enough to open it", dialed, opened)
}
