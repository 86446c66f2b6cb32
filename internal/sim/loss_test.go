package sim

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/labrpc/trace"
)

func TestEndingAndResumingMessageLoss(t *testing.T) {
	totalLoss := labrpc.Conditions{Loss: 1}
	for name, test := range map[string]struct {
		meanwhile       func(s *Sim) // runs while the loss is off
		isOtherDeadline bool
		wantResumed     bool
		wantReached     []int // the nodes that a message from node 0 reaches in the end
	}{
		"the same deadline": {wantResumed: true},
		"another deadline":  {isOtherDeadline: true, wantReached: []int{1}},
		"a new network":     {meanwhile: func(s *Sim) { s.SetNetwork(labrpc.Reliable) }, wantReached: []int{1, 2}},
		"a new link": {
			meanwhile: func(s *Sim) { s.SetLink(0, 1, labrpc.Reliable) }, wantResumed: true, wantReached: []int{1},
		},
	} {
		var sender *labrpc.Node
		s := newIdle(func(_ *Config, system *Hooks) {
			system.Boot = func(in *Instance) (crashed, kill func()) {
				if in.Node == 0 {
					sender = in.Net
				}
				return nil, nil
			}
		})

		var isResumed bool
		var reached []int
		s.Run(t, func() {
			s.SetNetwork(totalLoss)
			s.SetLink(0, 2, totalLoss)
			deadline := s.NewDeadline(time.Second)
			s.endMessageLoss(deadline)
			if test.meanwhile != nil {
				test.meanwhile(s)
			}
			if test.isOtherDeadline {
				deadline = s.NewDeadline(time.Second)
			}
			isResumed = deadline.ResumeMessageLoss()

			for _, to := range []int{1, 2} {
				var hasArrived atomic.Bool
				sender.Transmit(to, &trace.Message{}, func() { hasArrived.Store(true) })
				if s.Until(time.Second, hasArrived.Load) {
					reached = append(reached, to)
				}
			}
		})
		require.Equal(t, test.wantResumed, isResumed, name)
		require.Equal(t, test.wantReached, reached, name)
	}
}
