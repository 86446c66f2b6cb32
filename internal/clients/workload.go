package clients

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/raftcheck/raftcheck/checker"
)

// A Mix has the kinds of random operations, each as often as it is likely.
type Mix []checker.Kind

// usualMix is the mix of clients that draw during a run.
var usualMix = mixOf(func(k kind) int { return k.weight })

var usualWrites = slices.DeleteFunc(slices.Clone(usualMix), func(k checker.Kind) bool { return k == checker.Get })

// RandomMix returns a mix with random shares, which may lack any kind of write.
func RandomMix(r *rand.Rand) Mix {
	return mixOf(func(k kind) int {
		if k.Kind == checker.Get {
			return 1 + r.IntN(k.weight)
		}
		return r.IntN(k.weight + 1)
	})
}

func mixOf(share func(kind) int) (mix Mix) {
	for _, k := range kinds {
		mix = append(mix, slices.Repeat(Mix{k.Kind}, share(k))...)
	}
	return mix
}

// A Workload draws the operations of one client. Each write has a unique value. It is used by one goroutine at a time.
type Workload struct {
	client int
	rand   *rand.Rand
	values int               // how many it has drawn
	seen   map[string]string // by key, the latest value that the client has read or written
}

// NewWorkload returns the workload of the client with a number.
func NewWorkload(client int, r *rand.Rand) *Workload {
	return &Workload{client: client, rand: r, seen: map[string]string{}}
}

// Draw returns a random operation.
func (w *Workload) Draw(mix Mix, keys *Keys) checker.Input {
	return w.draw(mix[w.rand.IntN(len(mix))], keys)
}

// DrawRead returns a read of a random key.
func (w *Workload) DrawRead(keys *Keys) checker.Input { return w.draw(checker.Get, keys) }

// DrawWrite returns a random operation that is not a read.
func (w *Workload) DrawWrite(keys *Keys) checker.Input { return w.Draw(usualWrites, keys) }

func (w *Workload) draw(k checker.Kind, keys *Keys) checker.Input {
	if k == checker.Get {
		return w.Make(k, keys.toRead(w.rand))
	}
	return w.Make(k, keys.toWrite(w.rand))
}

// Make returns an operation of a kind on a key. A compare-and-set expects the value that the client has seen last.
func (w *Workload) Make(k checker.Kind, key string) checker.Input {
	in := checker.Input{Kind: k, Key: key}
	if format := kindOf(k).value; format != "" {
		w.values++
		in.Value = fmt.Sprintf(format, w.client, w.values)
	}
	if k == checker.CompareAndSet {
		in.Expect = w.seen[key]
	}
	return in
}

// Note records the result of an operation.
func (w *Workload) Note(in checker.Input, out checker.Output) {
	if in.Kind == checker.Put || out.Swapped {
		w.seen[in.Key] = in.Value
	} else {
		w.seen[in.Key] = out.Value
	}
}
