package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/check/record"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

func TestTinyChunksOfAPaddedSnapshotAreCongestion(t *testing.T) {
	chunk := &trace.Message{Size: 100, Raft: &raftiface.Message{Kind: raftiface.MessageInstallSnapshot}}
	for _, isPadded := range []bool{false, true} {
		isRelieved := false
		runIdle(t, func(s *Sim) {
			s.config.PadsSnapshots = isPadded
			s.SetBandwidths(1_000_000, 0)
			s.Grow(2_000_000)
			s.Sleep(time.Second)

			s.observeSizes(trace.Event{At: s.Now(), Kind: trace.Sent, From: 0, To: 1, Message: chunk})
			isRelieved = s.relieveCongestion(0) > 0
		})
		require.Equal(t, isPadded, isRelieved)
	}
}

func TestChunksThatAreMostlyLostAreNoLivelock(t *testing.T) {
	const size = 2_000_000
	chunk := &trace.Message{Size: size / 10, Raft: &raftiface.Message{Kind: raftiface.MessageInstallSnapshot}}
	for lostPerDelivery, isLivelock := range []bool{true, false, false} {
		livelock := ""
		runIdle(t, func(s *Sim) {
			s.SetBandwidths(1_000_000, 0)
			s.Grow(size)
			for range 100 {
				s.Sleep(time.Second)
				s.observeSizes(trace.Event{At: s.Now(), Kind: trace.Delivered, From: 0, To: 1, Message: chunk})
				for range lostPerDelivery {
					s.observeSizes(trace.Event{At: s.Now(), Kind: trace.Lost, From: 0, To: 1, Message: chunk})
				}
			}
			livelock = s.describeLivelock(0)
		})
		require.Equal(t, isLivelock, livelock != "", lostPerDelivery)
	}
}

func TestOnlyALivelockConfirmsALivelock(t *testing.T) {
	for _, isLivelock := range []bool{false, true} {
		first := &record.Result{Failure: &outcome.Failure{Property: outcome.CatchUpLiveness, IsLivelock: true}}
		padded := &record.Result{Failure: &outcome.Failure{Property: outcome.CatchUpLiveness, IsLivelock: isLivelock}}
		require.Equal(t, !isLivelock, ConfirmWithPadding(first, padded, false).Failure.External)
	}
}

func TestRerunWithoutAVerdictDoesNotConfirmAWarning(t *testing.T) {
	for rerun, want := range map[outcome.Property]outcome.Property{
		outcome.Undecided:  outcome.Undecided,
		outcome.Efficiency: outcome.Congestion,
	} {
		first := &record.Result{Failure: &outcome.Failure{Property: outcome.Congestion, UnderBallast: true}}
		padded := &record.Result{Failure: &outcome.Failure{Property: rerun}}
		require.Equal(t, want, ConfirmWithPadding(first, padded, false).Failure.Property, rerun)
	}
}
