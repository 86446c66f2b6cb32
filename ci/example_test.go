package ci_test

import (
	"context"
	"fmt"
	"io"

	"github.com/raftcheck/raftcheck/ci"
)

// Exit code 2 says that something was not checked. Here, a directory of results is missing.
func ExampleReport() {
	fmt.Println(ci.Report(context.Background(), []string{"no-such-directory"}, io.Discard, io.Discard))
	// Output: 2
}
