package programs

import (
	"fmt"
	"math"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/clients"
)

// UseLargeValues writes one value of a size, and lets later clients write some of up to this size. A program may refuse
// the value. Then the run is not reached, and goes on with short values.
func (c *Programs) UseLargeValues(size int) {
	client, began := c.newClient(c.timing.Election), c.Now()
	for try := range 2 * c.Size() {
		input := client.Make(checker.Put, fmt.Sprint("large-", try))
		input.Value += fmt.Sprintf("-%dB", size)
		if _, ok := client.Do(input); !ok {
			continue
		}
		if _, ok := client.ReadEach([]string{input.Key}, clients.AnyServer, c.patience()); !ok {
			f := c.failureOfLiveness(fmt.Sprintf("a server has accepted a value of %d bytes, but each read of it has "+
				"failed for %v", size, c.patience()))
			f.Causes = append(f.Causes, "if the program or Get supports only smaller values, set Program.MaxValueSize")
			c.FailWith(f)
		}
		c.largestValue = size
		return
	}
	c.NoteNotReached(fmt.Sprintf("no server has accepted a value of %d bytes", size))
	c.notes = append(c.notes, fmt.Sprintf("no server has accepted a value of %d bytes. If the program has a lower "+
		"limit, set Program.MaxValueSize. %s", size, c.describeLastError(began)))
}

// drawSize makes one value in ten large. The logarithm of its size is uniformly distributed.
func (c *Programs) drawSize(cl *clients.Client) (suffix string) {
	const smallest = 16
	if c.largestValue < smallest || cl.Rand.IntN(10) > 0 {
		return ""
	}
	return fmt.Sprintf("-%.0fB", smallest*math.Pow(float64(c.largestValue)/smallest, cl.Rand.Float64()))
}
