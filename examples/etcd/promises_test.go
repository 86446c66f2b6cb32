package etcd

import (
	"context"
	"errors"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

// settings has small limits, so that rare work happens in each run.
const settings = `
name: HOST
data-dir: data
listen-client-urls: http://HOST:2379
advertise-client-urls: http://HOST:2379
listen-peer-urls: http://HOST:2380
initial-advertise-peer-urls: http://HOST:2380
snapshot-count: 20
snapshot-catchup-entries: 10
compaction-batch-limit: 10
watch-progress-notify-interval: 500000000
`

// withPromises adds watches, maintenance and membership changes.
func withPromises(p programiface.Program) programiface.Program {
	p.Args = func(programiface.Node) []string { return []string{"--config-file", "etcd.yml"} }
	p.Files = func(n programiface.Node) map[string]string {
		text := strings.ReplaceAll(settings, "HOST", n.Host) + "initial-cluster: " + n.List("%[1]s=http://%[1]s:2380")
		if n.Joining {
			text += "\ninitial-cluster-state: existing"
		}
		return map[string]string{"etcd.yml": text}
	}
	p.Admin = map[string]func(context.Context, programiface.Node, int64) error{
		"compact": func(ctx context.Context, n programiface.Node, position int64) error {
			return withClient(n, func(c *clientv3.Client) error { return errOf(c.Compact(ctx, position)) })
		},
		"defragment": func(ctx context.Context, n programiface.Node, _ int64) error {
			return withClient(n, func(c *clientv3.Client) error { return errOf(c.Defragment(ctx, n.Host+":2379")) })
		},
	}
	p.Leaves = true
	connect := p.Connect
	p.Connect = func(ctx context.Context, n programiface.Node) (programiface.Connection, error) {
		conn, err := connect(ctx, n)
		conn.Watch = func(ctx context.Context, from int64, deliver func(programiface.WatchEvent)) error {
			return withClient(n, func(c *clientv3.Client) error { return watch(ctx, c, from, deliver) })
		}
		conn.Join = func(ctx context.Context, server programiface.Node) error {
			return withClient(n, func(c *clientv3.Client) error { return join(ctx, c, server) })
		}
		conn.Leave = func(ctx context.Context, server programiface.Node) error {
			return withClient(n, func(c *clientv3.Client) error { return leave(ctx, c, server) })
		}
		return conn, err
	}
	return p
}

func withClient(n programiface.Node, use func(*clientv3.Client) error) error {
	c, err := clientv3.NewFromURL(n.Host + ":2379")
	if err != nil {
		return err
	}
	defer c.Close()
	return use(c)
}

func watch(ctx context.Context, c *clientv3.Client, from int64, deliver func(programiface.WatchEvent)) error {
	for r := range c.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(from), clientv3.WithProgressNotify()) {
		if r.Err() != nil {
			return r.Err()
		}
		if r.IsProgressNotify() {
			deliver(programiface.WatchEvent{Position: r.Header.Revision})
		}
		for _, e := range r.Events {
			kv := e.Kv
			deliver(programiface.WatchEvent{Position: kv.ModRevision, Key: string(kv.Key), Value: string(kv.Value)})
		}
	}
	return nil
}

func join(ctx context.Context, c *clientv3.Client, server programiface.Node) error {
	_, err := c.MemberAdd(ctx, []string{"http://" + server.Host + ":2380"})
	if errors.Is(err, rpctypes.ErrPeerURLExist) { // The reply to an earlier call was late.
		return nil
	}
	return err
}

func leave(ctx context.Context, c *clientv3.Client, server programiface.Node) error {
	list, err := c.MemberList(ctx)
	if err != nil {
		return err
	}
	for _, member := range list.Members {
		if slices.Contains(member.PeerURLs, "http://"+server.Host+":2380") {
			return errOf(c.MemberRemove(ctx, member.ID))
		}
	}
	return nil
}
