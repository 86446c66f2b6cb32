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
		size     int // of each message; one arrives each second
		distinct int // how many messages differ from their predecessor
		want     time.Duration
	}{
		"a transfer that stalls":      {size: 100, distinct: 9, want: timeout + 8*time.Second},
		"a transfer that never ends":  {size: 100, distinct: endless, want: timeout + 20*time.Second},
		"the same chunk":              {size: 100, distinct: 1, want: timeout},
		"a series of whole snapshots": {size: snapshot, distinct: endless, want: timeout},
	} {
		var total time.Duration
		runIdle(t, func(s *Sim) {
			s.nodes[0].storage.open().Save(nil, make([]byte, snapshot))
			deadline := s.NewDeadline(timeout)
			for n := 1; !deadline.Missed(); n++ {
				m := &trace.Message{
					Size:      test.size,
					ContentID: uint64(min(n, test.distinct)),
					Raft:      &raftiface.Message{Kind: raftiface.MessageInstallSnapshot},
				}
				s.observeSizes(trace.Event{At: s.Now(), Kind: trace.Delivered, From: 0, To: 1, Message: m})
				s.Sleep(time.Second)
			}
			total = deadline.Total()
		})
		require.Equal(t, test.want, total.Round(time.Second), name)
	}
}
