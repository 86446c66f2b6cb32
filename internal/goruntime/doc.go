// Package goruntime changes the standard library of Go, so that a run in virtual time is deterministic, and code in it
// behaves more as on a real clock. The installed files stay as they are: the go command gets an overlay.
//
// All code that depends on the inside of Go's runtime is below this directory:
//
//	SET/*.diff     edits of existing files, one diff for each topic
//	SET/PKG/       files that are added to the package PKG of the standard library
//	common/        edits that all sets have
//	hooks/         the variables through which raftcheck talks to the set exact
//
// # Sets of edits
//
// A binary has one set of edits. The set exact is for a test whose replicas share a process. The set machine is for a
// whole program on a simulated machine: see machine/raftcheck/machine. Every subcommand and test uses the same
// text, so the go command compiles the standard library once for each set.
//
// # The form of a diff
//
// A diff has no line numbers, so that it fits several versions of Go:
//
//	# A comment.
//	--- runtime/select.go
//	@@ what the hunk is for
//	 a line that stays
//	-a line that is removed
//	+a line that is added
//
// The old lines of a hunk must occur exactly once in the file. Empty lines of the diff are ignored.
//
// # A new version of Go
//
// Run the tests of this package with the new version. TestVersionsThatFit names the first hunk that does not fit.
// Change the hunk so that it fits all supported versions. Then run TestRuntime of the subcommand exact and the tests
// of internal/machine with each version, and update the constant fallbackVersion.
package goruntime
