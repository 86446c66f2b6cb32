package workload

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/sim/clients"
)

// SetWorkload scales the pauses of the busy clients, and sets the Deletes and Burst of [clients.Behavior].
func (w *Workload) SetWorkload(pausePercent, deletePercent, burst int) {
	w.Pool.SetWorkload(func(b *clients.Behavior) {
		b.ShortestPause = b.ShortestPause * time.Duration(pausePercent) / 100
		b.LongestPause = b.LongestPause * time.Duration(pausePercent) / 100
		b.Deletes = deletePercent
		b.Burst = burst
	})
}

// BurstAround makes the busy clients work shortly before a virtual time, so that a fault at that time meets requests in
// flight, and again just after it.
func (w *Workload) BurstAround(at time.Duration) {
	const scenarioCaller = 0
	lead := w.cluster.Election / 50
	remaining := max(0, at-w.sim.Now())
	if remaining > lead {
		w.sim.Network().AfterAs(scenarioCaller, remaining-lead, w.Pool.BeginBurst)
	}
	w.sim.Network().AfterAs(scenarioCaller, remaining, w.Pool.BeginBurst)
}

// StartBusyClients starts n clients that read and write until the faults stop.
//
// The clients come in pairs, which are assigned to the servers in turn. One client of a pair is pinned to its server
// and has a long timeout, so that even a disconnected or paused server gets requests. The other gives up soon and moves
// on, so that the available servers stay busy. If the program has a model, every second pair sends its operations.
func (w *Workload) StartBusyClients(n int) {
	w.sim.StopIfFailed()
	if n > 0 {
		w.mu.Lock()
		w.stats.HasBusyClients = true
		w.mu.Unlock()
	}

	election := w.cluster.Election
	for i := range n {
		pair := i / 2
		cl := w.AddClient(DefaultTimeout)
		cl.isBusy = true
		cl.server = pair % w.sim.Size()
		cl.isPinned = i%2 == 1
		cl.model.exclusive = pair%2 == 1

		cl.timeout = cl.Between(election/20, election/5)
		if cl.isPinned {
			cl.timeout = cl.Between(election/5, 3*election/2)
		}
		w.Pool.KeepBusy(cl.Client, w.Keys)
	}
	if n > 0 && w.cluster.Program.IsLibrary() {
		w.startReaders()
	}
}

// startReaders pins a client that only reads to each server.
func (w *Workload) startReaders() {
	for server := range w.sim.Size() {
		cl := w.AddClient(w.cluster.Election / 10)
		cl.ReadsOnly = true
		cl.server = server
		cl.isPinned = true
		w.Pool.KeepBusy(cl.Client, w.Keys)
	}
}

// PauseClients pauses the busy clients until the next probe, so that a long outage adds few operations to the history.
func (w *Workload) PauseClients() {
	w.sim.Step()
	w.sim.Note("the background clients pause")
	w.Pool.SetPaused(true)
}

// ResumeClients undoes PauseClients.
func (w *Workload) ResumeClients() { w.Pool.SetPaused(false) }

// Write starts writes at up to n servers, beginning with the leader, and does not wait for them. At each server, one
// client writes a shared key. Another writes a fresh key, and waits long in case the server cannot reach a majority.
// A write is skipped if its client is still busy.
func (w *Workload) Write(n int) {
	for i := range min(n, w.sim.Size()) {
		first := max(0, w.sim.Roles().Leader) // server 0 if no leader is known
		server := w.sim.NextAfter(first, i)
		w.startOperation(server, clients.Writes)
		w.sim.Step()
		w.startLongWrite(server)
	}
}

// Read starts a read at each server, and does not wait for them.
func (w *Workload) Read() {
	for server := range w.sim.Size() {
		w.startOperation(server, clients.Reads)
	}
}

func (w *Workload) startOperation(server int, mix clients.Mix) {
	w.Pool.OnSpare(clients.MaxSpares, func(cl *clients.Client) {
		input := cl.Generate(mix, w.Keys)
		cl.DoAt(server, input)
	})
}

func (w *Workload) startLongWrite(server int) {
	if w.longTimeoutClients[server] == nil {
		w.longTimeoutClients[server] = w.AddClient(3 * w.cluster.Election)
	}
	cl := w.longTimeoutClients[server]
	if wasInUse := cl.inUse.Swap(true); wasInUse {
		return
	}

	w.sim.Go(func() {
		defer cl.inUse.Store(false)
		key, _ := cl.PutFreshKey(server) // The servers must also agree about a write with an unknown outcome.

		w.mu.Lock()
		defer w.mu.Unlock()
		w.recentKeys = append(w.recentKeys, key)
	})
}

// TakeRecentKeys returns the fresh keys whose [Workload.Write] has ended since the last call.
func (w *Workload) TakeRecentKeys() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	keys := w.recentKeys
	w.recentKeys = nil
	return keys
}

const (
	// loadConcurrency is the number of clients of [Workload.Load].
	loadConcurrency = 8
	// sufficientLoad is the number of keys with which any load reaches its target state. A slow program need not
	// write thousands.
	sufficientLoad = 100
)

// Load writes fresh keys until n of them are acknowledged, or the time has passed. The values have the given size,
// but at most that of [Workload.EnableLargeValues]. If either is 0, they are short.
func (w *Workload) Load(n, valueBytes int, within time.Duration) {
	w.sim.Step()
	w.recordOutage()
	for len(w.loadClients) < loadConcurrency {
		w.loadClients = append(w.loadClients, w.AddClient(DefaultTimeout))
	}

	l := &load{target: n, deadline: w.sim.Now() + within}
	var writers []func()
	concurrency := loadConcurrency
	timeout := w.cluster.Election / 5
	if valueBytes > 0 { // Concurrent large writes would time out on a slow link.
		concurrency = 1
		timeout = w.cluster.Election
	}
	for _, cl := range w.loadClients[:concurrency] {
		cl.timeout = timeout
		cl.setValueSize(min(valueBytes, w.maxValueBytes))
		writers = append(writers, func() { l.run(cl) })
	}
	wait := w.sim.InBackground(writers...)
	wait()

	w.sim.Step()
	written := len(l.keys)
	w.sim.Note("%d new keys are written", written)
	w.loadedKeys = append(w.loadedKeys, l.keys...)
	if written < min(n, sufficientLoad) {
		w.sim.NoteNotReached(outcome.CompletedLoad,
			fmt.Sprintf("the program accepted only %d of %d new keys in %v", written, n, within))
	}
}

// recordOutage records whether a member will miss the load that begins now.
func (w *Workload) recordOutage() {
	isUnavailable := func(server int) bool {
		return !w.sim.Connected(server) || slices.Contains(w.sim.Victims(), server)
	}
	if !slices.ContainsFunc(w.cluster.MemberIDs(), isUnavailable) {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.stats.LoadedInOutage = true
}

// IsLoadClient reports whether the client with an ID belongs to [Workload.Load].
func (w *Workload) IsLoadClient(id int) bool {
	return slices.ContainsFunc(w.loadClients, func(cl *Client) bool { return cl.ID == id })
}

// TakeLoadedKeys returns the acknowledged keys of the loads since its last call.
func (w *Workload) TakeLoadedKeys() []string {
	keys := w.loadedKeys
	w.loadedKeys = nil
	return keys
}

// A load is the state that the clients of one [Workload.Load] share.
type load struct {
	target   int // the number of keys to write
	deadline time.Duration

	mu   sync.Mutex
	keys []string // in the order of their acknowledgement; guarded by mu
}

// run is the goroutine of one client.
func (l *load) run(cl *Client) {
	written := 0
	for written < l.target && cl.w.sim.Now() < l.deadline {
		key, ok := cl.PutFreshKey(clients.AnyServer)

		l.mu.Lock()
		if ok {
			l.keys = append(l.keys, key)
		}
		written = len(l.keys)
		l.mu.Unlock()

		if !ok {
			cl.Sleep(errorPause)
		}
	}
}
