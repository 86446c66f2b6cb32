// Package speed has the benchmarks of the interfaces that users call. docs/speed.md has their results.
//
//	go test ./internal/selftest/speed -run '^$' -bench . -benchtime 1x -count 3 -timeout 0
//
// With -base DIR, each command also runs in that checkout of another version, and the metrics are ratios to it.
package speed
