package schedule

import (
	"fmt"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/raftiface"
)

// absentees has the clients that a schedule cuts off: their write, and the request after which they are cut off. Some
// clients read before they write, so the write is their second request.
var absentees = [...]struct {
	kind    checker.Kind
	request int
}{{checker.Append, 1}, {checker.Put, 1}, {checker.Append, 2}, {checker.Delete, 1}}

const absentClients = len(absentees)

// generateAbsences returns a schedule in which each absent client writes a key of its own. A further client reads and
// overwrites these keys meanwhile, so a second execution shows.
//
// Heartbeats make the minutes expensive. So the cluster is small, and only even seeds wait longer than five minutes.
func generateAbsences(subject Subject, seed uint64, impl raftiface.Implementation) Schedule {
	g := newGenerator(subject, seed, 0xab5e47, impl)
	g.Replicas = sizeFor(impl, 3)
	away := g.minutes(70*time.Second, 2*time.Minute)
	if seed%2 == 0 {
		away = g.minutes(310*time.Second, 6*time.Minute)
	}
	// Clients have time to find the leader, and each write has its own second.
	begin, gap := g.span(5*time.Second, 5*time.Second), g.span(time.Second, time.Second)
	back := begin + Moment(absentClients)*gap + away
	g.Length = back + g.span(15*time.Second, 15*time.Second)
	operate := func(at Moment, client int, kind checker.Kind, key int) {
		input := checker.Input{Kind: kind, Key: fmt.Sprint(key)}
		if kind != checker.Get && kind != checker.Delete {
			input.Value = fmt.Sprintf("<%d>", len(g.Operations))
		}
		g.Operations = append(g.Operations, Operation{At: at, Client: client, Input: input})
	}
	const other = absentClients + 1
	for client := 1; client <= absentClients; client++ {
		at := begin + Moment(client-1)*gap
		absentee, first := absentees[client-1], checker.Get
		if absentee.kind == checker.Delete { // Only the delete of a key that exists shows.
			first = checker.Put
		}
		operate(g.span(time.Millisecond, time.Second), client, first, client)
		operate(at-gap/2, client, checker.Get, client)
		g.add(at, Action{Do: CutOffClient, Count: absentee.request, For: away})
		for i := range Moment(2) {
			operate(at+gap/10+i, client, absentee.kind, client)
		}
		for at := begin + Moment(absentClients)*gap; at < g.Length; at += 1 + Moment(g.rand.Int64N(int64(away/4))) {
			operate(at, other, checker.Get, client)
			operate(at, other, checker.Put, client)
		}
	}
	if g.rand.IntN(2) == 0 { // What the servers remember must also survive a restart or another leader.
		at := begin + Moment(absentClients)*gap + Moment(g.rand.Int64N(int64(away)))
		g.crashSome(at)
	}
	return g.finish()
}

// minutes draws a duration that does not depend on the timing of the implementation.
func (g *generator) minutes(least, most time.Duration) Moment {
	return Moment(time.Duration(g.between(least, most)).Round(time.Second))
}
