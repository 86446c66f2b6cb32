package etcd

import (
	"context"
	"errors"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/raftcheck/raftcheck/adapters/etcdraft"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/suites"
)

// TestMessages also checks the messages between the servers.
func TestMessages(t *testing.T) {
	p := etcd()
	p.Decode = etcdraft.Decode
	suites.RunProgram(t, p)
}

// TestJoins checks the messages of a cluster that grows from one server. A server exits until it is a member.
func TestJoins(t *testing.T) {
	p, static := etcd(), etcd()
	p.Decode, p.Joins, p.Supervised = etcdraft.Decode, true, true
	p.Args = func(n raftiface.Node) []string {
		if n.Hosts = n.Hosts[:n.Number+1]; n.Number == 0 {
			return static.Args(n)
		}
		return append(static.Args(n), "--initial-cluster-state", "existing")
	}
	p.Connect = func(ctx context.Context, n raftiface.Node) (raftiface.Connection, error) {
		c, err := static.Connect(ctx, n)
		c.Join = func(ctx context.Context, joiner raftiface.Node) error { return addMember(ctx, n, joiner) }
		return c, err
	}
	suites.RunProgram(t, p)
}

func addMember(ctx context.Context, member, joiner raftiface.Node) error {
	c, err := clientv3.NewFromURL(member.Host + ":2379")
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.MemberAdd(ctx, []string{"http://" + joiner.Host + ":2380"})
	if errors.Is(err, rpctypes.ErrPeerURLExist) { // The reply to an earlier call was late.
		return nil
	}
	return err
}

// TestNoSyncs passes only if a rule for messages finds that etcd answers without a sync. No fault is needed.
func TestNoSyncs(t *testing.T) {
	p, safe := etcd(), etcd()
	p.Decode, p.Sizes = etcdraft.Decode, []int{3}
	p.Args = func(n raftiface.Node) []string { return append(safe.Args(n), "--unsafe-no-fsync") }
	p.Known = []raftiface.KnownIssue{
		{Scenario: "programs/NoFaults", Property: "Persist Before Reply", Reason: "the flag turns off all syncs"},
		{Rare: true, Property: "Persist Before Reply", Reason: "the flag turns off all syncs"},
	}
	suites.RunProgram(t, p)
}
