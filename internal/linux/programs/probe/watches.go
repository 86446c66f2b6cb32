package probe

import (
	"fmt"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/linux/programs/workload"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

const (
	// markerKey is the key of the writes for which the final watches wait.
	markerKey = "end"
	// initialWatchTime is how long a final watch stays open at first. The time doubles with each attempt.
	initialWatchTime = 200 * time.Millisecond
)

// checkFinalWatches writes a marker, and watches each server's log from the trimmed position up to the marker. The
// history then shows a lost write even if no client has watched during the faults.
func (p *Prober) checkFinalWatches(writer *workload.Client) {
	if !writer.Has(checker.Watch) {
		return
	}

	var marker checker.Input
	written := writer.Retry(p.timeout(), func() (ok bool) {
		marker, ok = p.putMarker(writer)
		return ok
	})
	if !written {
		p.failUnacceptedMarker()
	}

	watcher := p.workload.AddClient(workload.DefaultTimeout)
	if !p.allServersAnswer {
		server, position := p.watchUntilMarker(watcher, "any server", p.cluster.IntactIDs(), marker)
		p.checkLiveWatch(watcher, writer, server, position+1)
		return
	}
	for _, server := range p.cluster.IntactIDs() {
		_, position := p.watchUntilMarker(watcher, p.cluster.Servers[server].Name(), []int{server}, marker)
		p.checkLiveWatch(watcher, writer, server, position+1)
	}
}

// putMarker writes a unique value to markerKey.
func (p *Prober) putMarker(writer *workload.Client) (marker checker.Input, ok bool) {
	marker = p.workload.ShortTimeoutClient().Make(checker.Put, markerKey)
	_, ok = writer.Do(marker)
	return marker, ok
}

func (p *Prober) failUnacceptedMarker() {
	p.FailLiveness("no server accepted a write within %v after the faults stopped", p.timeout())
}

// watchUntilMarker watches the given servers in turn until one delivers the marker. It returns that server and the
// highest position that was delivered. A failure refers to the servers by name.
func (p *Prober) watchUntilMarker(
	watcher *workload.Client, name string, among []int, marker checker.Input,
) (server int, position int64) {
	_, position = p.workload.LogPositions()
	targets := rotation{servers: among}
	duration := initialWatchTime
	var markerKeys []string // the keys of the events with the marker's value

	delivered := watcher.Retry(p.timeout(), func() bool {
		server = targets.current()
		targets.advance()
		// Resume at the last position rather than after it, because a position may have several events.
		events := watcher.Watch(server, max(1, position), duration)
		for _, event := range events {
			position = max(position, event.Position)
			if event.Value == marker.Value {
				markerKeys = append(markerKeys, event.Key)
			}
		}
		duration = min(2*duration, p.cluster.Election)
		return slices.Contains(markerKeys, markerKey)
	})

	if !delivered {
		if markerKeys != nil { // The checker ignores unknown keys, so it would check nothing.
			p.sim.Fail(outcome.ContractProgram, fmt.Sprintf("%s delivered %v with the key %q. "+
				"Want the key that was written", p.cluster.Program.NameOf("Connection.Watch"), marker, markerKeys[0]))
		}
		p.FailLiveness("no watch on %s delivered %v within %v, although it was acknowledged and there was no fault",
			name, marker, p.timeout())
	}
	return server, position
}

// checkLiveWatch requires that a watch resumes at a position, and delivers a write that is made while it is open.
func (p *Prober) checkLiveWatch(watcher, writer *workload.Client, server int, from int64) {
	duration := initialWatchTime
	wasAccepted := false
	delivered := watcher.Retry(p.timeout(), func() bool {
		deadline := p.sim.Now() + duration
		var marker checker.Input
		waitForWriter := p.sim.InBackground(func() {
			writer.Sleep(duration / 4)
			var ok bool
			marker, ok = p.putMarker(writer)
			if ok {
				wasAccepted = true
			}
		})

		var events []programiface.WatchEvent
		events, from = p.watchUntil(watcher, server, from, deadline)
		waitForWriter()
		duration *= 2
		return slices.ContainsFunc(events, func(e programiface.WatchEvent) bool { return e.Value == marker.Value })
	})
	if delivered {
		return
	}

	if !wasAccepted {
		p.failUnacceptedMarker()
	}
	p.FailLiveness("for %v, no watch from position %d on server %d delivered a write made while it was open, "+
		"although there was no fault", p.timeout(), from, server)
}

// watchUntil watches a server until the deadline, and resumes the watch whenever it returns early.
func (p *Prober) watchUntil(
	watcher *workload.Client, server int, from int64, deadline time.Duration,
) (events []programiface.WatchEvent, resumeAt int64) {
	for p.sim.Now() < deadline {
		batch := watcher.Watch(server, from, max(deadline-p.sim.Now(), initialWatchTime))
		if len(batch) > 0 {
			from = max(from, batch[len(batch)-1].Position+1)
		}
		events = append(events, batch...)
		watcher.Sleep(initialWatchTime / 10)
	}
	return events, from
}
