package labrpc

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// slack is how much later than expected an event may happen, because each event has its own
// instant.
const slack = time.Microsecond

func TestCallsAtMostOnce(t *testing.T) {
	for once, want := range map[bool]int{false: 2, true: 1} {
		config := Config{AtMostOnce: once, Conditions: Conditions{Delay: time.Millisecond, Duplicate: 1}}
		withNetwork(t, config, func(w *testNetwork) {
			var handled atomic.Int32
			w.server(1).onPing = func(*ping, *pong) { handled.Add(1) }
			_, ok, _ := w.ping(1)
			require.True(t, ok)
			w.Sleep(time.Second)
			require.EqualValues(t, want, handled.Load())
		})
	}
}

func TestCall(t *testing.T) {
	// Without faults, the request arrives after 1 ms and the reply after 2 ms. A call that fails
	// returns within 100 ms of the fault.
	const failed = defaultFailWithin
	const ms = time.Millisecond

	tests := []struct {
		name    string
		arrange func(w *testNetwork)
		ok      bool
		handled bool
		events  string
		longest time.Duration // maximum duration of the call
	}{
		{"succeeds", func(w *testNetwork) {},
			true, true, "send deliver (send) (deliver)", 2 * ms},
		{"from a replica without a server", func(w *testNetwork) { w.node(0).Halt(); w.nodes[0] = w.Boot(0) },
			true, true, "send deliver (send) (deliver)", 2 * ms},
		{"to a replica that is down", func(w *testNetwork) { w.node(1).Halt() },
			false, false, "send down", ms + failed},
		{"to a replica without a server", func(w *testNetwork) { w.node(1).Halt(); w.Boot(1) },
			false, false, "send down", ms + failed},
		{"to a replica that crashes before the request arrives", func(w *testNetwork) { w.After(ms/2, w.node(1).Halt) },
			false, false, "send down", ms + failed},
		{"to a replica that restarts in the handler", func(w *testNetwork) {
			w.server(1).onPing = func(*ping, *pong) { w.restart(1) }
		}, false, true, "send deliver (send) (lost)", 2*ms + failed},
		{"to a replica that restarts before the reply arrives",
			func(w *testNetwork) { w.After(3*ms/2, func() { w.restart(1) }) },
			true, true, "send deliver (send) (deliver)", 2 * ms},
		{"over a cut link", func(w *testNetwork) { w.Link(0, 1).Cut() },
			false, false, "send cut", failed},
		{"over a restored link", func(w *testNetwork) { w.Link(0, 1).Cut(); w.Link(0, 1).Heal() },
			true, true, "send deliver (send) (deliver)", 2 * ms},
		{"over a link that is cut and restored before the request arrives",
			func(w *testNetwork) { w.Link(0, 1).Cut(); w.After(ms/2, w.Link(0, 1).Heal) },
			false, false, "send cut", failed},
		{"over a link that is cut before the request arrives", func(w *testNetwork) { w.After(ms/2, w.Link(0, 1).Cut) },
			false, false, "send cut", ms + failed},
		{"whose reply meets a cut link", func(w *testNetwork) { w.Link(1, 0).Cut() },
			false, true, "send deliver (send) (cut)", ms + failed},
		{"whose request is lost", func(w *testNetwork) { w.Link(0, 1).SetConditions(Conditions{Loss: 1}) },
			false, false, "send lost", failed},
		{"whose reply is lost", func(w *testNetwork) { w.Link(1, 0).SetConditions(Conditions{Loss: 1}) },
			false, true, "send deliver (send) (lost)", ms + failed},
		{"from a replica that is down", func(w *testNetwork) { w.node(0).Halt(); w.Sleep(ms) },
			false, false, "", failed},
		{"from a replica that crashes before the reply arrives",
			func(w *testNetwork) { w.After(3*ms/2, w.node(0).Halt) },
			false, true, "send deliver (send) (down)", 2*ms + failed},
		{"from a replica that restarts before the reply arrives",
			func(w *testNetwork) { w.After(3*ms/2, func() { w.restart(0) }) },
			false, true, "send deliver (send) (down)", 2*ms + failed},
		{"over a link that is held and released",
			func(w *testNetwork) { w.Link(0, 1).Hold(); w.After(time.Second, w.Link(0, 1).Release) },
			true, true, "send held deliver (send) (deliver)", time.Second + ms},
		{"over a link that is held", func(w *testNetwork) { w.Link(0, 1).Hold() },
			false, false, "send held", callLimit},
		{"whose reply is held", func(w *testNetwork) { w.Link(1, 0).Hold() },
			false, true, "send deliver (send) (held)", callLimit},
		{"whose handler takes long",
			func(w *testNetwork) { w.server(1).onPing = func(*ping, *pong) { time.Sleep(6 * time.Second) } },
			true, true, "send deliver (send) (deliver)", 6*time.Second + 2*ms},
		{"whose handler takes too long",
			func(w *testNetwork) { w.server(1).onPing = func(*ping, *pong) { time.Sleep(8 * time.Second) } },
			false, true, "send deliver", callLimit},
		{"whose handler never returns", func(w *testNetwork) {
			block := make(chan struct{})
			w.server(1).onPing = func(*ping, *pong) { <-block }
			w.After(time.Minute, func() { close(block) })
		}, false, true, "send deliver", callLimit},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			withNetwork(t, Config{Conditions: steady}, func(w *testNetwork) {
				test.arrange(w)
				server := w.server(1)
				doubled, ok, took := w.ping(7)
				events := w.eventKinds()

				require.Equal(t, test.ok, ok)
				if ok {
					require.Equal(t, 14, doubled)
				}
				require.Equal(t, test.events, events)
				require.LessOrEqual(t, took, test.longest+slack)
				if test.ok || test.longest == callLimit {
					require.GreaterOrEqual(t, took, test.longest)
				}
				w.Sleep(2 * time.Minute)
				require.Equal(t, test.handled, server.pinged() == 1)
				if w.server(1) != server {
					require.Zero(t, w.server(1).pinged(), "the request reached a new instance")
				}
			})
		})
	}
}

func TestRequestInFlightReachesNewInstance(t *testing.T) {
	const halfway = time.Millisecond / 2
	for name, arrange := range map[string]func(*testNetwork){
		"restart": func(w *testNetwork) { w.After(halfway, func() { w.restart(1) }) },
		"start": func(w *testNetwork) {
			w.node(1).Halt()
			w.After(halfway, func() { w.boot(1) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			withNetwork(t, Config{Conditions: steady}, func(w *testNetwork) {
				old := w.server(1)
				arrange(w)
				_, ok, _ := w.ping(1)
				require.True(t, ok)
				require.Zero(t, old.pinged())
				require.Equal(t, 1, w.server(1).pinged())
			})
		})
	}
}

func TestHeldRequestAfterRestart(t *testing.T) {
	tests := []struct {
		name    string
		size    int
		replace bool
		handled int
	}{
		{name: "reaches the new instance once", handled: 1},
		{name: "does not reach another machine", replace: true},
		{name: "breaks off if it is a long transfer", size: 1 << 20},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			config := Config{
				Conditions: Conditions{Delay: time.Millisecond, Duplicate: 1},
				AtMostOnce: true,
				Read:       func(m *trace.Message, _ any) { m.Size += test.size },
			}
			withNetwork(t, config, func(w *testNetwork) {
				w.Link(0, 1).Hold()
				w.After(time.Second, func() {
					w.node(1).Halt()
					if test.replace {
						w.Replace(1)
					}
					w.boot(1)
					w.Link(0, 1).Release()
				})

				_, ok, _ := w.ping(1)
				require.Equal(t, test.handled > 0, ok)
				require.Equal(t, test.handled, w.server(1).pinged())

				_, ok, _ = w.ping(2)
				require.True(t, ok, "a new request arrives")
			})
		})
	}
}

func TestCallToStoppedReplica(t *testing.T) {
	withNetwork(t, Config{Conditions: steady}, func(w *testNetwork) {
		other := New(Config{Replicas: 2, Conditions: steady})
		defer other.Close()
		require.False(t, other.Boot(0).Peers()[1].Call("server.Ping", &ping{}, &pong{}))
	})
}

func TestCallToItself(t *testing.T) {
	withNetwork(t, Config{Conditions: steady}, func(w *testNetwork) {
		var reply pong
		require.True(t, w.peer(0, 0).Call("server.Ping", &ping{Number: 4}, &reply))
		require.Equal(t, 8, reply.Doubled)
	})
}

// TestReplyAfterCallGaveUp delivers a reply after the call has returned.
func TestReplyAfterCallGaveUp(t *testing.T) {
	withNetwork(t, Config{Conditions: steady}, func(w *testNetwork) {
		w.Link(1, 0).Hold()
		_, ok, took := w.ping(1)
		require.False(t, ok)
		require.InDelta(t, callLimit, took, float64(slack))
		w.Link(1, 0).Release()
		doubled, ok, _ := w.ping(2)
		require.True(t, ok)
		require.Equal(t, 4, doubled)
		require.Equal(t, "send deliver (send) (held) send (deliver) deliver (send) (deliver)", w.eventKinds())
	})
}

func TestDuplicatesOfACall(t *testing.T) {
	twice := Conditions{Delay: time.Millisecond, Jitter: 20 * time.Millisecond, Duplicate: 1}

	t.Run("run the handler twice and return once", func(t *testing.T) {
		withNetwork(t, Config{Conditions: twice}, func(w *testNetwork) {
			doubled, ok, _ := w.ping(3)
			require.True(t, ok)
			require.Equal(t, 6, doubled)
			w.Sleep(time.Second)
			require.Equal(t, 2, w.server(1).pinged())
			replies := slices.DeleteFunc(w.events(), func(e trace.Event) bool {
				return e.Message == nil || e.Message.Request == nil || e.Kind != trace.Delivered
			})
			require.Len(t, replies, 4)
		})
	})

	t.Run("the second reply succeeds", func(t *testing.T) {
		withNetwork(t, Config{Conditions: twice}, func(w *testNetwork) {
			w.failWithin = 0
			w.Link(1, 0).Cut()
			w.server(1).onPing = func(*ping, *pong) {
				if w.server(1).pinged() == 2 {
					w.Link(1, 0).Heal()
				}
			}
			_, ok, _ := w.ping(3)
			require.True(t, ok, "the first reply met a cut link, but the second did not")
		})
	})

	t.Run("the last failure fails the call", func(t *testing.T) {
		withNetwork(t, Config{Conditions: twice}, func(w *testNetwork) {
			w.failWithin = 0
			w.Link(1, 0).Cut()
			_, ok, took := w.ping(3)
			require.False(t, ok)
			require.Equal(t, 2, w.server(1).pinged(), "the call failed while a copy was in flight")
			require.Less(t, took, 21*time.Millisecond+slack)
		})
	})
}

// TestTimeUntilFailure checks that the times until calls fail are distributed uniformly.
func TestTimeUntilFailure(t *testing.T) {
	withNetwork(t, Config{}, func(w *testNetwork) {
		w.Link(0, 1).SetConditions(Conditions{Loss: 0.2})
		var times []time.Duration
		for i := range 2000 {
			if _, ok, took := w.ping(i); !ok {
				times = append(times, took)
			}
		}
		slices.Sort(times)
		at := func(quantile float64) time.Duration { return times[int(quantile*float64(len(times)-1))] }
		require.LessOrEqual(t, at(1), defaultFailWithin+slack)
		require.InDelta(t, 0.5, float64(at(0.5))/float64(defaultFailWithin), 0.1, "the median")
		require.InDelta(t, 0.9, float64(at(0.9))/float64(defaultFailWithin), 0.05, "the ninth decile")
	})
}

func TestMessagesShareNoMemory(t *testing.T) {
	withNetwork(t, Config{Conditions: Conditions{Duplicate: 1}}, func(w *testNetwork) {
		kept := []int{7, 8}
		var seen [][]int
		w.server(1).onPing = func(args *ping, reply *pong) {
			seen = append(seen, slices.Clone(args.List))
			args.List[0] = 99
			reply.List = kept
		}
		args, reply := &ping{List: []int{1, 2}}, &pong{}
		require.True(t, w.peer(0, 1).Call("server.Ping", args, reply))
		reply.List[0] = 55
		w.Sleep(time.Second)

		require.Equal(t, []int{1, 2}, args.List, "the handler changed the caller's arguments")
		require.Equal(t, [][]int{{1, 2}, {1, 2}}, seen, "the copies of a message share memory")
		require.Equal(t, []int{7, 8}, kept, "the caller changed data of the handler")
	})
}

// TestReplyIsOverwritten checks that a reply replaces all fields of the variable.
func TestReplyIsOverwritten(t *testing.T) {
	withNetwork(t, Config{Conditions: steady}, func(w *testNetwork) {
		reply := pong{Doubled: 5, List: []int{1}}
		require.True(t, w.peer(0, 1).Call("server.Ping", &ping{}, &reply))
		require.Equal(t, pong{}, reply)
	})
}

// TestCallsLeaveNoTasks checks that a finished call removes its timeout from the schedule.
func TestCallsLeaveNoTasks(t *testing.T) {
	withNetwork(t, Config{Conditions: steady}, func(w *testNetwork) {
		for i := range 100 {
			_, ok, _ := w.ping(i)
			require.True(t, ok)
		}
		require.Empty(t, w.schedule.tasks)
	})
}

func TestManyCallsAtOnce(t *testing.T) {
	withNetwork(t, Config{Conditions: Hostile, Seed: 3}, func(w *testNetwork) {
		const calls = 500
		answers := make(chan string, calls)
		for i := range calls {
			go func() {
				doubled, ok, took := w.ping(i)
				switch {
				case took > callLimit+slack:
					answers <- fmt.Sprintf("call %d took %v", i, took)
				case ok && doubled != 2*i:
					answers <- fmt.Sprintf("call %d got the reply %d", i, doubled)
				default:
					answers <- ""
				}
			}()
		}
		for range calls {
			require.Empty(t, <-answers)
		}
	})
}
