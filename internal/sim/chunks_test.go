package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

func TestDeadlineFollowsChunks(t *testing.T) {
	const (
		timeout  = 5 * time.Second
		snapshot = 10 * minTransferRate
		endless  = 1000
	)
	for name, test := range map[string]struct {
		size      int  // of each message; one arrives each second
		distinct  int  // how many messages differ from their predecessor
		isOpaque  bool // the messages cannot be decoded
		isCurrent bool // the receiver has the snapshot already
		isClient  bool
		isRole    bool
		want      time.Duration
	}{
		"a transfer that stalls":      {size: 100, distinct: 9, want: timeout + 8*time.Second},
		"a transfer that never ends":  {size: 100, distinct: endless, want: timeout + 20*time.Second},
		"the same chunk":              {size: 100, distinct: 1, want: timeout},
		"a series of whole snapshots": {size: snapshot, distinct: endless, want: timeout},
		"opaque chunks":               {size: 100, distinct: 9, isOpaque: true, want: timeout + 8*time.Second},
		"opaque heartbeats":           {size: 100, distinct: 9, isOpaque: true, isCurrent: true, want: timeout},
		"client requests":             {size: 100, distinct: 9, isOpaque: true, isClient: true, want: timeout},
		"a step-down":                 {size: 100, distinct: 9, isRole: true, want: timeout},
	} {
		var total time.Duration
		runIdle(t, func(s *Sim) {
			s.nodes[0].storage.open().Save(nil, make([]byte, snapshot))
			if test.isCurrent {
				s.nodes[1].storage.open().Save(nil, make([]byte, snapshot))
			}
			from := 0
			if test.isClient {
				from = s.Size()
			}
			deadline := s.NewDeadline(timeout)
			if test.isRole {
				deadline = s.NewRoleDeadline(timeout)
			}

			for n := 1; !deadline.Missed(); n++ {
				m := &trace.Message{
					Size:      test.size,
					ContentID: uint64(min(n, test.distinct)),
				}
				if !test.isOpaque {
					m.Raft = &raftiface.Message{Kind: raftiface.MessageInstallSnapshot}
				}
				s.observeSizes(trace.Event{At: s.Now(), Kind: trace.Delivered, From: from, To: 1, Message: m})
				s.Sleep(time.Second)
			}
			total = deadline.Total()
		})
		require.Equal(t, test.want, total.Round(time.Second), name)
	}
}
