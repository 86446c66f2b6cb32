// Package etcd tests the etcd server, unmodified, with its own client library.
package etcd

import (
	"context"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/raftcheck/raftcheck/raftiface/programiface"
	"github.com/raftcheck/raftcheck/suites/programtest"
)

func TestEtcd(t *testing.T) { programtest.Run(t, withKnownIssues(withPromises(etcd()))) }

// etcd describes the version of the server that go.mod names.
func etcd(reads ...clientv3.OpOption) programiface.Program {
	return programiface.Program{
		Name: "etcd", Main: "go.etcd.io/etcd/server/v3", AnyClocks: true,
		Args: func(n programiface.Node) []string {
			return strings.Fields(strings.ReplaceAll(`--name HOST --data-dir data
				--snapshot-count=50 --snapshot-catchup-entries=10
				--listen-client-urls http://HOST:2379 --advertise-client-urls http://HOST:2379
				--listen-peer-urls http://HOST:2380 --initial-advertise-peer-urls http://HOST:2380
				--initial-cluster `, "HOST", n.Host) + n.List("%[1]s=http://%[1]s:2380"))
		},
		Connect: func(_ context.Context, n programiface.Node) (programiface.Connection, error) {
			c, err := clientv3.NewFromURL(n.Host + ":2379")
			get := func(options ...clientv3.OpOption) func(context.Context, string) (string, error) {
				return func(ctx context.Context, key string) (string, error) {
					r, err := c.Get(ctx, key, options...)
					if err != nil || len(r.Kvs) == 0 {
						return "", err
					}
					return string(r.Kvs[0].Value), nil
				}
			}
			return programiface.Connection{
				Get: get(reads...), GetLocal: get(clientv3.WithSerializable()),
				Put:    func(ctx context.Context, key, value string) error { return errOf(c.Put(ctx, key, value)) },
				Delete: func(ctx context.Context, key string) error { return errOf(c.Delete(ctx, key)) },
				CompareAndSet: func(ctx context.Context, key, old, value string) (bool, error) {
					isOld := clientv3.Compare(clientv3.Value(key), "=", old)
					r, err := c.Txn(ctx).If(isOld).Then(clientv3.OpPut(key, value)).Commit()
					return err == nil && r.Succeeded, err
				},
				IsLeader: func(ctx context.Context) (bool, error) {
					r, err := c.Status(ctx, n.Host+":2379")
					return err == nil && r.Leader == r.Header.MemberId, err
				},
				Close: func() { c.Close() },
			}, err
		},
	}
}

func errOf[T any](_ T, err error) error { return err }
