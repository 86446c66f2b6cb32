package etcdraft_test

import (
	"fmt"

	"github.com/raftcheck/raftcheck/adapters/etcdraft"
)

// suites.Run(t, etcdraft.Implementation()) tests the version of the library that your go.mod names.
func ExampleImplementation() {
	impl := etcdraft.Implementation()
	fmt.Println(impl.Validate(), impl.Features.Snapshots, impl.Features.Membership)
	// Output: <nil> true true
}
