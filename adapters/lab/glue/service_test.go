package glue

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/raftiface"
)

// A refusingClerk returns ErrVersion for its first Put, after which the key has the value first.
type refusingClerk struct {
	first, value string
	version      int
}

func (c *refusingClerk) Get(string) (string, int, string) { return c.value, c.version, "OK" }

func (c *refusingClerk) Put(_, value string, _ int) string {
	if c.version++; c.version == 1 {
		c.value = c.first
		return "ErrVersion"
	}
	c.value = value
	return "OK"
}

func TestPutThatIsRefusedButWritten(t *testing.T) {
	for first, hints := range map[string][]string{"<mine><other>": {refusedButWritten}, "<other>": nil} {
		clerk := &refusingClerk{first: first}
		require.NoError(t, clientOf(clerk).(raftiface.Appender).Append("key", "<mine>"))
		require.Equal(t, first+"<mine>", clerk.value)
		require.ElementsMatch(t, hints, labrpc.Hints())
	}
}
