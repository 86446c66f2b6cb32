package node_test

import (
	"fmt"

	"github.com/raftcheck/raftcheck/adapters/process/node"
)

// A node describes itself in its answer to the event hello. Implementation starts a command, and reads this answer.
func ExampleDecodeHello() {
	impl, _, err := node.DecodeHello([]byte(`{"protocol":1,"name":"my-raft","version":"0.3","features":["PreVote"]}`))
	fmt.Println(impl.Name, impl.Features.PreVote, err)
	// Output: my-raft true <nil>
}
