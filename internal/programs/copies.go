package programs

import (
	"fmt"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/rules"
)

// compareCopies reads the own copy of each server, if the connection can do that. The client has just read these keys.
func (c *Programs) compareCopies(client *port, keysAt func(server int) []string) {
	if c.program.ReplicationFactor > 0 && c.program.ReplicationFactor < len(c.members()) { // Nothing says which servers have a key.
		return
	}
	for _, server := range c.members() {
		for _, key := range keysAt(server) {
			read := checker.Output{Value: client.Seen(key)}
			var own reply
			isEqual := func() bool {
				own = client.ask(request{Server: server, Function: getLocal, Input: checker.Input{Key: key}})
				client.Sleep(0)
				return own.Lacking || !own.Failed && own.Output.Value == read.Value
			}
			isRead := false
			// A write with an unknown outcome may take effect even now, so each further try reads the key again.
			agrees := isEqual() || client.Retry(c.patience(), func() bool {
				again, ok := client.Get(key)
				if ok {
					read, isRead = again, true
				}
				return ok && isEqual()
			})
			switch {
			case own.Lacking:
				return
			case agrees && read.Value == "": // Any copy lacks a key that was never written.
			case agrees:
				c.evidence.add(rules.ProgramEvidence{Compared: 1})
			case !isRead:
				c.failLiveness(fmt.Sprintf("no server has answered a read of key %s within %v after the faults stopped",
					key, c.patience()))
			case own.Failed:
				c.failLiveness(fmt.Sprintf("server %d has not answered GetLocal of key %s within %v after the "+
					"faults stopped", server, key, c.patience()))
			default:
				fact := fmt.Sprintf("the own copy of server %d has %q for key %s, but Get returns %q. One of them is "+
					"wrong: they have differed for %v without a fault",
					server, own.Output.Value, key, read.Value, c.patience())
				c.wrongCopy.CompareAndSwap(nil, &server)
				c.Fail(rules.EqualCopies, fact, quoteLog(fmt.Sprint("server ", server), c.lastLines(server, c.Now())))
			}
		}
	}
}
