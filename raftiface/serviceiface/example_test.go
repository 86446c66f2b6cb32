package serviceiface_test

import (
	"fmt"

	"github.com/raftcheck/raftcheck/examples/kv"
)

// Validate reports a mistake in a description before any scenario runs.
func ExampleService_Validate() {
	service := kv.Service()
	fmt.Println(service.Validate())

	service.NewClient = nil
	fmt.Println(service.Validate())
	// Output:
	// <nil>
	// serviceiface: a Service needs Name, Start and NewClient
}
