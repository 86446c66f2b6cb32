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

func TestOnlyBallastExcusesALinkThatLosesMostChunks(t *testing.T) {
	const size = 2_000_000
	for _, c := range []struct {
		lostPerDelivery      int
		isPadded, isRelieved bool
	}{{0, false, false}, {1, false, true}, {2, false, true}, {2, true, false}} {
		isRelieved := false
		runIdle(t, func(s *Sim) {
			s.config.PadsSnapshots = c.isPadded
			s.SetBandwidths(1_000_000, 0)
			s.Grow(size)
			chunk := &trace.Message{Size: size / 2, Raft: &raftiface.Message{Kind: raftiface.MessageInstallSnapshot}}
			observe := func(kind trace.Kind) {
				s.observeSizes(trace.Event{At: s.Now(), Kind: kind, From: 0, To: 1, Message: chunk})
			}
			for range 100 {
				s.Sleep(time.Second)
				observe(trace.Sent)
				observe(trace.Delivered)
				for range c.lostPerDelivery {
					observe(trace.Lost)
				}
			}
			isRelieved = s.relieveCongestion(0) > 0
		})
		require.Equal(t, c.isRelieved, isRelieved, "%+v", c)
	}
}

func TestCongestionFailsOnlyIfBothRunsRepeatTheSnapshot(t *testing.T) {
	for _, c := range []struct {
		first, padded bool
		want          outcome.Property
	}{{true, true, outcome.CatchUpLiveness}, {true, false, outcome.Congestion}, {false, true, outcome.Congestion}} {
		first := &record.Result{Failure: &outcome.Failure{Property: outcome.Congestion, IsLivelock: c.first}}
		padded := &record.Result{Failure: &outcome.Failure{Property: outcome.CatchUpLiveness, IsLivelock: c.padded}}
		got := ConfirmWithPadding(first, padded, false).Failure
		require.Equal(t, c.want, got.Property, "%+v", c)
		require.False(t, got.External)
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
