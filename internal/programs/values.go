package programs

import (
	"crypto/sha256"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"strconv"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/clients"
)

// The history has a name for each large value, such as "4-6-65536B". Only the process of the clients has its bytes.

const (
	// MostValueBytes is the size of the largest value that a client may write.
	MostValueBytes = 1_000_000
	// longestName is the most bytes of a value in the history.
	longestName = 64
)

// largeName matches the name at the beginning of a large value.
var largeName = regexp.MustCompile(`^\d+-\d+-(\d{1,7})B`)

// sizeOf returns the number of bytes for which a value of the history stands.
func sizeOf(value string) int {
	if found := largeName.FindStringSubmatch(value); found != nil && found[0] == value {
		size, _ := strconv.Atoi(found[1])
		return max(size, len(value))
	}
	return len(value)
}

// ValidateValue returns an error if a client cannot write a value of the history, and read it back.
func ValidateValue(value string) error {
	if sizeOf(value) > MostValueBytes || abridge(expand(value)) != value {
		return fmt.Errorf(`want a value of at most %d bytes, or a name such as "1-1-5000B" for one of up to %d bytes; `+
			"got %.70q", longestName, MostValueBytes, value)
	}
	return nil
}

// expand returns the bytes of a value of the history. Random letters follow a name, so compression gains little.
func expand(value string) string {
	bytes := make([]byte, sizeOf(value))
	rest := bytes[copy(bytes, value):]
	rand.NewChaCha8(sha256.Sum256([]byte(value))).Read(rest)
	for i, b := range rest {
		rest[i] = 'a' + b%26
	}
	return string(bytes)
}

// abridge returns the value for the history. For damaged bytes, it is a description that no client has written.
func abridge(bytes string) string {
	name := largeName.FindString(bytes)
	if name == "" && len(bytes) > longestName {
		return fmt.Sprintf("%s… (%d bytes)", bytes[:longestName/4], len(bytes))
	} else if name == "" {
		return bytes
	}
	whole, equal := expand(name), 0
	for equal < min(len(bytes), len(whole)) && bytes[equal] == whole[equal] {
		equal++
	}
	switch {
	case bytes == whole:
		return name
	case equal == len(bytes):
		return fmt.Sprintf("%s, cut after %d bytes", name, equal)
	}
	return fmt.Sprintf("%s, wrong after %d of %d bytes", name, equal, len(bytes))
}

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
