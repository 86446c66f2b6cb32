package services

import (
	"fmt"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/internal/rules"
)

// CheckSpeed lets one client write a number of times, and checks the median of their durations. No fault may be in
// effect.
//
// A client may read before it writes, and a read may be slow. So the duration of a write is the longer of two lower
// bounds: that of its last call, and what it takes longer than a read.
func (c *Services) CheckSpeed(writes int) {
	client := c.NewClient()
	cl := c.byID[client.ID].Load()
	c.mustRead(client, "x") // it knows the leader now
	var took []time.Duration
	for i := range writes {
		begin := c.Now()
		client.Get("x")
		read := c.Now() - begin
		if client.Put("x", fmt.Sprint(i)) && cl.answerer.Load() >= 0 {
			lastCall := c.Now() - time.Duration(cl.contacts[cl.answerer.Load()].sent.Load())
			took = append(took, max(lastCall, c.Now()-begin-2*read))
		}
	}
	c.Require(len(took) > 0, "no server has answered a write")
	slices.Sort(took)
	switch median, most := took[len(took)/2], c.service.Latency; {
	case most == 0:
		c.CheckCost("milliseconds for a write", int(median.Milliseconds()), int(c.Heartbeat().Milliseconds()/2))
	case median > most:
		c.FailWith(c.Failure(rules.Speed, fmt.Sprintf(
			"one client wrote %d times without a fault, and half of the writes took %v or longer; want at most %v",
			len(took), median.Round(time.Millisecond), most)))
	}
}
