package broken

import (
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/run/gotest"
	"github.com/raftcheck/raftcheck/internal/selftest/testenv"
	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/raftiface"
)

// TestWaiting has replicas that stop virtual time or do not end. raftcheck must abandon each run,
// explain why it hangs, and run the next scenario in the same process.
func TestWaiting(t *testing.T) {
	testenv.Slow(t, "reaches limits only after seconds")
	for _, c := range waiting {
		enough.Store(false)
		check(t, []bug{c})
		enough.Store(true)
		r, _ := gotest.RunSeed(t, raft.Implementation(), "broken", commits, 1)
		require.Nil(t, r.Failure, "the reference fails after %s", c.name)
	}
}

// outside is a channel outside of all bubbles.
var outside = make(chan int)

// enough ends the endless loops, so that they do not slow down later tests.
var enough atomic.Bool

var waiting = []bug{
	{
		name: "spins", in: commits, hangs: true,
		broken:   func(raftiface.Env) breakage { return breakage{run: spin} },
		property: outcome.ContractStuck,
		says: []string{
			`virtual time has not advanced for 300ms of real time`,
			`a goroutine runs in an endless loop without blocking, in .*broken\.spin \(.*/waiting_test\.go:\d+\)`,
		},
	},
	{
		name: "sends in an endless loop", in: commits,
		broken: func(env raftiface.Env) breakage {
			return breakage{run: func(*Raft) {
				for !enough.Load() {
					env.Peers[(env.Me+1)%len(env.Peers)].Send("Raft.Gossip", &struct{ Rumour string }{"again"})
				}
			}}
		},
		property: outcome.ContractStuck,
		says:     []string{`replica \d sent \d+ messages in one instant, the latest to Raft.Gossip`},
	},
	{
		name: "yields and spins", in: commits, hangs: true,
		broken: func(raftiface.Env) breakage {
			return breakage{run: func(r *Raft) {
				for !enough.Load() {
					r.GetState()
					time.Sleep(0)
				}
			}}
		},
		property: outcome.ContractStuck,
		says: []string{
			`a goroutine runs in an endless loop without blocking, in `, `broken\..*/waiting_test\.go:\d+\)`,
		},
	},
	{
		name: "prints its whole log again and again", in: commits, hangs: true,
		broken: func(env raftiface.Env) breakage {
			return breakage{run: func(r *Raft) {
				for !enough.Load() {
					env.Logf("my log is %v", make([]int, 10000))
					time.Sleep(time.Microsecond)
				}
			}}
		},
		property: outcome.ContractStuck,
		says: []string{`the run used \ds of CPU time for 0\.\d+s of virtual time with \d+ events\nmost of ` +
			`the time is spent in .*broken\..*/waiting_test\.go:\d+\)`, `the replicas printed \d+ MiB`},
	},
	{
		name: "two goroutines always wake each other", in: commits, hangs: true,
		broken: func(raftiface.Env) breakage {
			ping, pong := make(chan int), make(chan int)
			return breakage{run: func(r *Raft) {
				go func() {
					for i := range ping {
						pong <- i
					}
				}()
				for i := 0; !enough.Load(); i++ {
					ping <- i
					<-pong
				}
				close(ping)
			}}
		},
		property: outcome.ContractStuck,
		says: []string{
			`a goroutine runs in an endless loop without blocking, in `, `broken\..*/waiting_test\.go:\d+\)`,
		},
	},
	{
		name: "holds a mutex while it delivers", in: batches, hangs: true,
		broken:   func(raftiface.Env) breakage { return locked() },
		property: outcome.ContractStuck,
		says: []string{
			`a goroutine blocks while it holds a mutex`,
			`1 goroutine waiting for a mutex, for example in .*broken\..*locked\.\d \(.*/waiting_test\.go:\d+\)`,
		},
	},
	{
		name: "holds a mutex while it sleeps", in: commits, hangs: true,
		broken: func(raftiface.Env) breakage {
			var mu sync.Mutex
			return breakage{
				run: func(r *Raft) {
					for range 1000 {
						mu.Lock()
						time.Sleep(15 * time.Millisecond)
						mu.Unlock()
						time.Sleep(15 * time.Millisecond)
					}
				},
				state: func(r *Raft) (int, bool) {
					mu.Lock()
					defer mu.Unlock()
					return r.Raft.GetState()
				},
			}
		},
		property: outcome.ContractStuck,
		says: []string{`a goroutine blocks while it holds a mutex:\n  \d goroutines? waiting for a mutex, ` +
			`for example in .*broken`},
	},
	{
		name: "waits for a channel from outside", in: commits, hangs: true,
		broken: func(raftiface.Env) breakage {
			return breakage{run: func(r *Raft) { <-outside }}
		},
		property: outcome.ContractStuck,
		says: []string{`a goroutine is waiting for something that was created outside the test bubble`,
			`in "chan receive" at .*broken.*waiting_test.go:\d+`},
	},
	{
		name: "waits for the real network", in: commits, hangs: true,
		broken: func(raftiface.Env) breakage {
			return breakage{run: func(r *Raft) {
				l, err := net.Listen("tcp", "127.0.0.1:0")
				if err == nil {
					l.Accept()
				}
			}}
		},
		property: outcome.ContractStuck,
		says: []string{
			`a goroutine is waiting for I/O, which does not work in virtual time, in .*broken.*waiting_test.go:\d+`,
		},
	},
	{
		name: "Start waits for Kill", in: commits,
		broken: func(raftiface.Env) breakage {
			return breakage{start: func(r *Raft, command any) (int, int, bool) {
				index, term, leads := r.Raft.Start(command)
				if leads {
					<-r.killed
				}
				return index, term, leads
			}}
		},
		property: outcome.ContractStuck,
		says: []string{
			`Start of replica \d was called at \d+\.\d+s and has not returned after 5s; it must return immediately`,
			`its goroutine is in state "chan receive" in .*broken.*\(.*/waiting_test\.go:\d+\)\n  called by ` +
				`.*\(\*Raft\)\.Start `,
		},
	},
	{
		name: "Start never returns", in: commits,
		broken: func(raftiface.Env) breakage {
			return breakage{start: func(r *Raft, command any) (int, int, bool) { select {} }}
		},
		property: outcome.ContractStuck,
		says: []string{
			`Start of replica \d was called at \d+\.\d+s and has not returned after 5s; it must return immediately`,
		},
	},
	{
		name: "Make never returns", in: commits,
		make:     func(raftiface.Env) (raftiface.Raft, error) { select {} },
		property: outcome.ContractStuck,
		says: []string{
			`Make of replica 0 was called at \d+\.\d+s and has not returned after 5s; it must return immediately`,
		},
	},
	{
		name: "ReadIndex never returns", in: staleReads,
		broken: func(raftiface.Env) breakage {
			return breakage{readIndex: func(r *Raft) (int, bool) {
				<-r.killed
				return 0, false
			}}
		},
		property: outcome.ContractStuck,
		says: []string{`ReadIndex of replica \d was called at \d+\.\d+s and has not returned after 20s; ` +
			`it must return in bounded time`},
	},
	{
		name: "Kill never returns", in: commits,
		broken: func(raftiface.Env) breakage {
			return breakage{kill: func(r *Raft) {
				r.Raft.Kill()
				select {}
			}}
		},
		property: outcome.ContractStuck,
		says: []string{
			`Kill of replica \d was called at \d+\.\d+s and has not returned after 5s; it must return immediately`,
			`its goroutine is in state "select \(no cases\)" in .*broken.*\(.*/waiting_test\.go:\d+\)\n  called by ` +
				`.*\(\*Raft\)\.Kill `,
		},
	},
	{
		name: "leaves a goroutine that blocks", in: commits,
		broken: func(raftiface.Env) breakage {
			return breakage{run: func(*Raft) { select {} }}
		},
		property: outcome.ContractLeak,
		says: []string{`6 goroutines still running 10s after all replicas were killed, ` + // with the copies
			`for example in "select \(no cases\)" at .*broken.*waiting_test.go:\d+`},
	},
	{
		name: "leaves a goroutine that ticks", in: restarts,
		broken: func(raftiface.Env) breakage {
			return breakage{run: func(r *Raft) {
				for {
					time.Sleep(100 * time.Millisecond)
				}
			}}
		},
		property: outcome.ContractLeak,
		says: []string{`19 goroutines still running 10s after all replicas were killed, ` + // with the copies
			`for example in "sleep" at .*broken.*waiting_test.go:\d+`},
	},
	{
		name: "ignores Kill", in: commits,
		broken:   func(raftiface.Env) breakage { return breakage{kill: func(*Raft) {}} },
		property: outcome.ContractLeak,
		says: []string{`goroutines? still running 10s after all replicas were killed, ` +
			`for example in "sync.Cond.Wait" at .*raft\.\(\*Raft\)\.nextApplyMsg \(.*/raft/apply\.go:\d+\)`},
	},
}

func spin(*Raft) {
	for !enough.Load() {
	}
}

// locked holds a mutex while it sends to the service, and locks it in Snapshot.
func locked() breakage {
	var mu sync.Mutex
	return breakage{
		deliver: func(r *Raft, msg raftiface.ApplyMsg, send func(raftiface.ApplyMsg)) {
			mu.Lock()
			defer mu.Unlock()
			r.service <- msg
		},
		snapshot: func(r *Raft, index int, content []byte) {
			mu.Lock()
			defer mu.Unlock()
			r.Raft.Snapshot(index, content)
		},
	}
}
