package sim

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/raftiface"
)

func TestDiskKeepsSavedState(t *testing.T) {
	var s storage
	d := s.open()
	require.Empty(t, d.ReadRaftState())
	require.Empty(t, d.ReadSnapshot())

	state := []byte("state")
	d.Save(state, []byte("snap"))
	state[0] = 'X'
	require.Equal(t, "state", string(d.ReadRaftState()), "the disk does not copy the saved state")
	d.ReadRaftState()[0] = 'X'
	require.Equal(t, "state", string(s.open().ReadRaftState()), "the disk returns its own memory")
	require.Equal(t, "snap", string(s.open().ReadSnapshot()))
	require.Equal(t, []int{5, 4}, []int{d.RaftStateSize(), d.SnapshotSize()})

	d.Save([]byte("later"), nil)
	require.Empty(t, d.ReadSnapshot(), "nil removes the snapshot")
}

func TestClosedDiskLosesSaves(t *testing.T) {
	var s storage
	old := s.open()
	old.Save([]byte("1"), nil)
	old.close()
	old.Save([]byte("2"), nil)
	require.Equal(t, "1", string(s.open().ReadRaftState()))
	require.Equal(t, 1, s.saves)
}

func TestCrashPoints(t *testing.T) {
	for _, c := range []struct {
		name   string
		k      int
		before bool
		kept   string // after three saves
	}{
		{"before the first", 1, true, "0"},
		{"after the first", 1, false, "1"},
		{"before the second", 2, true, "1"},
		{"after the third", 3, false, "3"},
		{"after a later one", 4, false, "3"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var s storage
			d := s.open()
			d.Save([]byte("0"), nil)
			crashes := 0
			s.setCrashPoint(c.k, c.before, func() {
				crashes++
				s.removeCrashPoint() // must not be locked
			})
			for _, state := range []string{"1", "2", "3"} {
				d.Save([]byte(state), nil)
			}
			require.Equal(t, c.kept, string(s.open().ReadRaftState()))
			require.Equal(t, c.k <= 3, crashes == 1, "%d crashes", crashes)
		})
	}
}

func TestRemoveCrashPoint(t *testing.T) {
	var s storage
	s.setCrashPoint(1, true, func() { t.Error("it crashed") })
	s.removeCrashPoint()
	s.open().Save([]byte("1"), nil)
	require.Equal(t, "1", string(s.open().ReadRaftState()))
}

func TestSlowStorage(t *testing.T) {
	for _, test := range []struct {
		name    string
		options raftiface.Options
		waits   bool
	}{
		{"messages wait", raftiface.Options{}, false},
		{"Save waits", raftiface.Options{UnlockedSaves: true}, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newIdle(func(config *Config, _ *Hooks) { config.Implementation.Options = test.options })
				c.open()
				defer c.Network().Close()
				c.SlowStorage(0, time.Second)
				saved := make(chan time.Duration)
				begin := time.Now()
				go func() {
					disk := c.nodes[0].storage.open()
					disk.Save([]byte("state"), nil)
					saved <- time.Since(begin)
				}()
				synctest.Wait()
				require.Equal(t, 5, c.RaftStateSize(0), "the state is not there at once")
				require.Equal(t, test.waits, <-saved > 0)
			})
		})
	}
}

func TestCrashLosesADeferredSave(t *testing.T) {
	s := newIdle(func(config *Config, _ *Hooks) { config.Implementation.UnlockedSaves = true })
	var returned, afterCrash int
	s.Run(t, func() {
		s.DeferSaves(0, time.Second)
		disk := s.nodes[0].latest.Load().Disk
		disk.Save([]byte("old"), nil)
		returned = s.RaftStateSize(0)

		go disk.Save([]byte("newer"), nil)
		s.Sleep(time.Microsecond)
		s.CrashNow(0)
		s.Sleep(2 * time.Second)
		afterCrash = s.RaftStateSize(0)
	})

	require.Equal(t, len("old"), returned)
	require.Equal(t, len("old"), afterCrash)
}

// The next instance may acknowledge what an interrupted save has stored. But when that save returns, it must not count
// as a save of the next instance.
func TestInterruptedSaveCountsAtTheCrash(t *testing.T) {
	s := newIdle(func(config *Config, _ *Hooks) { config.Implementation.UnlockedSaves = true })
	var reported atomic.Int32
	s.nodes[0].storage.onSaved = func(int) { reported.Add(1) }

	var whileSaving, afterCrash, afterReturn int32
	s.Run(t, func() {
		s.nodes[0].storage.setOnSave(func(int) { s.delaySave(0, 2*time.Second) })
		go s.nodes[0].latest.Load().Disk.Save([]byte("state"), nil)
		s.Sleep(time.Second)
		whileSaving = reported.Load()
		s.Crash(0)
		afterCrash = reported.Load()
		s.Sleep(2 * time.Second)
		afterReturn = reported.Load()
	})

	require.Zero(t, whileSaving)
	require.EqualValues(t, 1, afterCrash)
	require.EqualValues(t, 1, afterReturn)
}

func TestSaveAtCrashPointCountsOnlyIfStored(t *testing.T) {
	for before, want := range map[bool]int{beforeSave: 0, afterSave: 1} {
		reported := 0
		s := storage{onSaved: func(int) { reported++ }}
		d := s.open()
		s.setCrashPoint(1, before, d.reportInterruptedSaves)
		d.Save([]byte("at the crash point"), nil)
		d.Save([]byte("after the crash"), nil)
		require.Equal(t, want, reported, "crash before the save: %t", before)
	}
}

func TestInterruptedSyncCountsOnce(t *testing.T) {
	for name, sync := range map[string]func(d *disk){
		"the crash interrupts it": (*disk).beginSave,
		"it has a crash point": func(d *disk) {
			d.storage.setCrashPoint(1, beforeSave, func() {})
			d.beginSave()
		},
		"it ends before the crash": func(d *disk) {
			d.beginSave()
			d.Save(nil, nil)
		},
	} {
		reported := 0
		s := storage{onSaved: func(int) { reported++ }}
		d := s.open()
		sync(d)
		d.close()
		d.reportInterruptedSaves()
		require.Equal(t, 1, reported, name)
	}
}
