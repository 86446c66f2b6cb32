package hashicorpraft_test

import (
	"fmt"

	"github.com/raftcheck/raftcheck/adapters/hashicorpraft"
)

// suites.Run(t, hashicorpraft.Implementation()) tests the version of the library that your go.mod names.
func ExampleImplementation() {
	impl := hashicorpraft.Implementation()
	fmt.Println(impl.Validate(), impl.Features.Snapshots, impl.Features.Membership)
	// Output: <nil> true true
}
