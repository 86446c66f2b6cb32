// Package exact is the command raftcheck exact. It runs another command, such as go test, in
// which a test in virtual time always repeats if it has the same seed.
//
//	raftcheck exact -- COMMAND...
//
// The command compiles with a changed Go runtime. There, random choices depend on the seed, such as the order of a map
// and the choice between several ready cases of a select. In a bubble of package testing/synctest, code behaves more as
// on a real clock: time also passes while a goroutine waits for a mutex of package sync, or loops without waiting, and
// timers fire a little late.
//
// Your files do not change. The environment variable GOFLAGS passes an overlay (see go help build) to the command,
// which replaces files of the standard library. If raftcheck does not know the runtime of the installed version of Go,
// the go command downloads another version.
package exact
