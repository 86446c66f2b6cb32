package libraryiface_test

import (
	"context"
	"fmt"

	"github.com/raftcheck/raftcheck/raftiface/libraryiface"
)

// This library has one node and no storage. It would pass until the first restart.
func ExampleLibrary() {
	library := libraryiface.Library{
		Name: "in memory", Sizes: []int{1},
		Start: func(n libraryiface.Node) (libraryiface.Replica, error) {
			propose := func(_ context.Context, command []byte) ([]byte, error) { return n.Machine.Apply(command), nil }
			return libraryiface.Replica{Propose: propose}, nil
		},
	}
	fmt.Println(library.Validate())
	fmt.Println(libraryiface.Library{}.Validate())
	// Output:
	// <nil>
	// a Library needs Name and Start
}
