//go:build !linux || !(amd64 || arm64)

package storage

import "testing"

func test(t *testing.T, _ subject, _ []Option) {
	t.Skip("raftcheck can take the power of a store only on Linux, for example in a container")
}
