// Package goruntime changes the standard library of Go, so that a run in virtual time always repeats, and code in it
// behaves more as on a real clock. The installed files stay as they are: the go command gets an overlay.
//
// All code that depends on the inside of Go's runtime is below this folder:
//
//	exact/*.diff   edits of existing files, one diff for each topic
//	exact/PKG/     files that are added to the package PKG of the standard library
//	hooks/         the variables through which raftcheck talks to the changed runtime
//
// # Sets of edits
//
// The folder exact is a set of edits. A program has one set. Every subcommand and test uses the same text, so the
// go command compiles the standard library once for all of them. To add a set, add a folder of this form, name it in
// the variable sets, and write a function like [Exact]. The tests check each set.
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
// Change the hunk so that it fits all supported versions. Then run TestRuntime of the subcommand exact with each
// version, and update the constant fitting.
package goruntime
