package labrpc

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/labrpc/trace"
)

// An errorServer has handlers that return an error, as in net/rpc. They return it for odd numbers.
type errorServer struct{ asked, received atomic.Int32 }

var errOdd = errors.New("odd")

func (o *errorServer) Ask(args *ping, reply *pong) error {
	o.asked.Add(1)
	reply.Doubled = 2 * args.Number
	if args.Number%2 == 1 {
		return errOdd
	}
	return nil
}

func (o *errorServer) AskByValue(args ping, reply *pong) error { return o.Ask(&args, reply) }

func (o *errorServer) Tell(n *note) error {
	o.received.Add(1)
	return errOdd
}

// withErrorServer runs f on a network in which replica 1 has an errorServer.
func withErrorServer(t *testing.T, config Config, f func(w *testNetwork, o *errorServer)) {
	withNetwork(t, config, func(w *testNetwork) {
		w.node(1).Halt()
		o := &errorServer{}
		require.NoError(t, w.Boot(1).Serve(o))
		f(w, o)
	})
}

func TestHandlerThatReturnsAnError(t *testing.T) {
	const there, andBack = time.Millisecond, 2 * time.Millisecond
	lossy := func(w *testNetwork) { w.Link(1, 0).SetConditions(Conditions{Loss: 1}) }
	tests := []struct {
		name    string
		arrange func(w *testNetwork)
		number  int
		ok      bool
		events  string
		longest time.Duration
	}{
		{"returns nil", func(*testNetwork) {}, 2, true, "send deliver (send) (deliver)", andBack},
		{"returns an error", func(*testNetwork) {}, 3, false, "send deliver (send) (deliver)", andBack},
		{"returns an error that is lost", lossy, 3, false, "send deliver (send) (lost)", there + defaultFailWithin},
	}
	for _, method := range []string{"errorServer.Ask", "errorServer.AskByValue"} {
		for _, test := range tests {
			t.Run(method+" "+test.name, func(t *testing.T) {
				withErrorServer(t, Config{Conditions: steady}, func(w *testNetwork, o *errorServer) {
					test.arrange(w)
					begin := w.Now()
					reply := pong{Doubled: -1}
					ok := w.peer(0, 1).Call(method, &ping{Number: test.number}, &reply)
					took := w.Now() - begin

					require.Equal(t, test.ok, ok)
					require.EqualValues(t, 1, o.asked.Load())
					require.Equal(t, test.events, w.eventKinds())
					require.Greater(t, took, there)
					require.LessOrEqual(t, took, test.longest+slack)
					if test.longest == andBack {
						require.GreaterOrEqual(t, took, andBack, "the call returned before the reply arrived")
					}
					if !ok {
						require.Equal(t, -1, reply.Doubled, "the call used the reply of a failed handler")
					}
				})
			})
		}
	}
}

// TestErrorReplyIsDuplicated checks that the first copy of a reply decides, even if it has an
// error.
func TestErrorReplyIsDuplicated(t *testing.T) {
	config := Config{Conditions: Conditions{Delay: time.Millisecond, Duplicate: 1}}
	withErrorServer(t, config, func(w *testNetwork, o *errorServer) {
		require.False(t, w.peer(0, 1).Call("errorServer.Ask", &ping{Number: 3}, &pong{}))
		w.Sleep(time.Second)
		require.EqualValues(t, 2, o.asked.Load())
	})
}

func TestDatagramHandlerThatReturnsAnError(t *testing.T) {
	withErrorServer(t, Config{Conditions: steady}, func(w *testNetwork, o *errorServer) {
		w.peer(0, 1).Send("errorServer.Tell", &note{"hello"})
		w.Sleep(time.Second)
		require.EqualValues(t, 1, o.received.Load())
		require.Equal(t, "send deliver", w.eventKinds())
	})
}

func TestErrorsInContents(t *testing.T) {
	replies := func(contents bool) (texts []string, hash uint64) {
		withErrorServer(t, Config{Conditions: steady, Contents: contents}, func(w *testNetwork, _ *errorServer) {
			for number := range 2 {
				w.peer(0, 1).Call("errorServer.Ask", &ping{Number: number}, &pong{})
			}
			for _, e := range w.events() {
				if e.Message != nil && e.Message.Request != nil && e.Kind == trace.Sent {
					texts = append(texts, e.Message.Content)
				}
			}
			hash = w.hash()
		})
		return texts, hash
	}
	texts, hash := replies(true)
	require.Equal(t, []string{"{Doubled:0 List:[]}", "error: odd"}, texts)
	_, without := replies(false)
	require.Equal(t, without, hash)
}
