package cluster

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/examples/kv"
	"github.com/raftcheck/raftcheck/raftiface"
)

func TestRandomClientsUseTheOperationsThatTheyHave(t *testing.T) {
	type (
		plain   struct{ raftiface.Client }
		deleter struct {
			raftiface.Client
			raftiface.Deleter
		}
		swapper struct {
			raftiface.Client
			raftiface.Swapper
		}
	)
	for want, limit := range map[checker.Kind]func(*kv.Client) raftiface.Client{
		checker.Put:           func(c *kv.Client) raftiface.Client { return plain{c} },
		checker.Delete:        func(c *kv.Client) raftiface.Client { return deleter{c, c} },
		checker.CompareAndSet: func(c *kv.Client) raftiface.Client { return swapper{c, c} },
	} {
		service := kv.Service()
		newClient := service.NewClient
		service.NewClient = func(env raftiface.ClientEnv) raftiface.Client { return limit(newClient(env).(*kv.Client)) }
		r := runKV(t, 1, service, func(c *Services) {
			c.StartClients(3, 1)
			c.Sleep(2 * time.Second)
		})
		require.Nil(t, r.Failure, want)
		kinds := []checker.Kind{want, checker.Get, checker.Put}
		slices.Sort(kinds)
		require.Equal(t, slices.Compact(kinds), r.Check.Kinds)

		// A key of one client has a put, a delete, and then only reads.
		last := map[string]checker.Kind{}
		deleted := 0
		for _, op := range r.History {
			if key := op.Input.Key; strings.Contains(key, "-") {
				if op.Input.Kind == checker.Get && last[key] == checker.Delete {
					deleted++
				}
				require.False(t, op.Input.Kind == checker.Put && last[key] != "", "%v is not the first", op)
				last[key] = op.Input.Kind
			}
		}
		require.Equal(t, want == checker.Delete, deleted > 0)
		for key, kind := range last {
			require.Equal(t, checker.Get, kind, "the last operation on %s", key)
		}
	}
}

func TestBusyClientsDeleteRecentKeysAndKeepMost(t *testing.T) {
	var k keys
	r := rand.New(rand.NewPCG(1, 2))
	deleted := map[string]bool{}
	for range 3000 {
		k.toWrite(r)
		deleted[k.toDelete(r)] = true
	}
	require.InDelta(t, k.count/3, len(deleted), 1)
}

// cutOffWrite returns the history of a put whose client is cut off for two minutes. Another client reads meanwhile.
func cutOffWrite(t *testing.T, remembers time.Duration, faults func(c *Services)) checker.History {
	service := kv.Service()
	service.Remembers = remembers
	r := runKV(t, 1, service, func(c *Services) {
		client, reader := c.NewClient(), c.NewClient()
		client.Get("x") // it knows the leader now
		c.CutOffClient(1, 2*time.Minute)
		written := c.InBackground(func() { client.Put("x", "a") })
		c.Sleep(time.Second)
		reader.Get("x")
		c.CrashAll() // which saves the heartbeats
		faults(c)
		c.RestartAll()
		written()
	})
	require.Nil(t, r.Failure, "%v", r.Failure)
	require.Equal(t, "a", r.History[2].Output.Value, "the request arrives")
	return slices.DeleteFunc(r.History, func(op checker.Operation) bool { return op.Input.Value != "a" })
}

func TestCutOffClient(t *testing.T) {
	const retry = 10 * time.Second // the longest call without an answer, and an election
	for remembers, want := range map[time.Duration]time.Duration{0: 2 * time.Minute, time.Minute: 45 * time.Second} {
		puts := cutOffWrite(t, remembers, func(c *Services) { c.Sleep(want - 5*time.Second) })
		require.Len(t, puts, 1)
		require.Greater(t, puts[0].Return-puts[0].Call, want)
		require.Less(t, puts[0].Return-puts[0].Call, want+retry)
	}
}

func TestWriteMayRepeatAfterTheServiceHasForgottenIt(t *testing.T) {
	puts := cutOffWrite(t, time.Minute, func(c *Services) {
		c.AllowOutage(130 * time.Second)
		c.Sleep(130 * time.Second)
	})
	require.Len(t, puts, 3)
	for i, put := range puts {
		require.Equal(t, checker.Unknown, put.Outcome)
		require.Equal(t, time.Duration(i)*time.Minute, (put.Call - puts[0].Call).Round(time.Millisecond))
	}
}
