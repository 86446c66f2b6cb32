package raft_test

import (
	"fmt"

	"github.com/raftcheck/raftcheck/raft"
)

// The reference declares its features. suites.Run(t, raft.Implementation()) skips the scenarios that need others.
func ExampleImplementation() {
	fmt.Println(raft.Implementation().Features.PreVote, raft.Full().Features.PreVote)
	// Output: false true
}
