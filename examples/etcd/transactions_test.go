package etcd

import (
	"context"
	"encoding/gob"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/anishathalye/porcupine"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/raftcheck/raftcheck/raftiface/programiface"
	"github.com/raftcheck/raftcheck/suites/programtest"
)

// The keys form groups. No transaction spans two groups, so each has its own history.
const (
	groups       = 3
	keysPerGroup = 3
)

// A row has a value for each key of a group.
type row [keysPerGroup]string

// A transaction reads all keys of a group, and then writes the values that are not empty. Its output is the old row.
type transaction struct {
	Group  int
	Writes row
}

func init() {
	gob.Register(transaction{})
	gob.Register(row{})
}

// TestTransactions checks that multi-key transactions are strictly serializable.
func TestTransactions(t *testing.T) { programtest.Run(t, withKnownIssues(withTransactions(commit))) }

// TestSplitTransaction passes only if raftcheck notices a client that splits a transaction into two requests.
func TestSplitTransaction(t *testing.T) {
	split := func(ctx context.Context, c *clientv3.Client, txn transaction) (row, error) {
		rest := transaction{Group: txn.Group}
		rest.Writes[0] = txn.Writes[0]
		txn.Writes[0] = ""

		old, err := commit(ctx, c, txn)
		if err != nil {
			return row{}, err
		}
		return old, errOf(commit(ctx, c, rest))
	}
	programtest.ExpectFailure(t, withTransactions(split), "programs/Partitions", "Linearizability", 3)
}

func withTransactions(execute func(context.Context, *clientv3.Client, transaction) (row, error)) programiface.Program {
	p := etcd()
	p.Generate = generateTransaction
	p.Model = porcupine.Model{
		Partition: partitionBy(func(op porcupine.Operation) any { return op.Input.(transaction).Group }),
		Init:      func() any { return row{} },
		Step: func(state, input, output any) (bool, any) {
			next := state.(row)
			for i, value := range input.(transaction).Writes {
				if value != "" {
					next[i] = value
				}
			}
			return output == nil || output == state, next
		},
	}
	p.Connect = func(_ context.Context, n programiface.Node) (programiface.Connection, error) {
		c, err := clientv3.NewFromURL(n.Host + ":2379")
		return programiface.Connection{
			Do:    func(ctx context.Context, input any) (any, error) { return execute(ctx, c, input.(transaction)) },
			Close: func() { c.Close() },
		}, err
	}
	return p
}

// generateTransaction returns a read-only transaction half of the time, and otherwise one that writes two keys.
func generateTransaction(r *rand.Rand, _ porcupine.Operation) any {
	txn := transaction{Group: r.IntN(groups)}
	if r.IntN(2) == 0 {
		return txn
	}
	for _, i := range r.Perm(keysPerGroup)[:2] {
		txn.Writes[i] = fmt.Sprint(r.Uint32())
	}
	return txn
}

// commit executes a transaction in one request.
func commit(ctx context.Context, c *clientv3.Client, txn transaction) (old row, err error) {
	var reads, writes []clientv3.Op
	for i, value := range txn.Writes {
		key := fmt.Sprintf("group%d/%d", txn.Group, i)
		reads = append(reads, clientv3.OpGet(key))
		if value != "" {
			writes = append(writes, clientv3.OpPut(key, value))
		}
	}

	reply, err := c.Txn(ctx).Then(append(reads, writes...)...).Commit()
	if err != nil {
		return row{}, err
	}
	for i := range old {
		if found := reply.Responses[i].GetResponseRange().Kvs; len(found) > 0 {
			old[i] = string(found[0].Value)
		}
	}
	return old, nil
}
