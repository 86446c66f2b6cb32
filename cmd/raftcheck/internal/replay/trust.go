package replay

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/saved"
)

// checkOwnCode returns an error if the code that a failure names may have been downloaded with it. module is the root
// of the code's Go module, or "".
func (r *replay) checkOwnCode(ctx context.Context, path, module string) error {
	if err := r.checkNotInFailure(path); err != nil {
		return err
	}
	if saved.IsTrusted(path) {
		return nil
	}
	for dir := resolve(r.request.Dir); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, results.FileName)); err == nil && contains(dir, path) {
			return fmt.Errorf("want code from your checkout, but the failure names %s among the results", path)
		}
	}

	here, err := os.Getwd()
	if err != nil {
		return err
	}
	// Nothing shows which files an archive had, so in a tree with the failure any untracked file may be one of them.
	checkout := saved.Checkout(here)
	hasBoth := func(root string) bool { return root != "" && contains(root, r.request.Dir) && contains(root, path) }
	if (hasBoth(checkout) || hasBoth(module)) && !isTracked(ctx, checkout, path) {
		return fmt.Errorf("the failure names %s, which Git does not track, so it may be part of a download. "+
			"If it is your own code, git add it, or unpack the download outside of your checkout", path)
	}
	return nil
}

// checkNotInFailure returns an error if a path is in the failure's directory.
func (r *replay) checkNotInFailure(path string) error {
	path, err := filepath.Abs(path)
	if err == nil && contains(r.request.Dir, path) {
		return fmt.Errorf("want code from your checkout, but %s is in the failure's directory", path)
	}
	return err
}

// isTracked reports whether Git tracks a file, or Go code in a directory.
func isTracked(ctx context.Context, checkout, path string) bool {
	relative, err := filepath.Rel(resolve(checkout), resolve(path))
	if err != nil {
		return false
	}
	// core.fsmonitor is a command that the repository's configuration could make ls-files run.
	output, err := exec.CommandContext(ctx, "git", "-C", checkout, "-c", "core.fsmonitor=", "--literal-pathspecs",
		"ls-files", "-z", "--recurse-submodules", "--", relative).Output()
	isCode := func(name string) bool { return name == filepath.ToSlash(relative) || filepath.Ext(name) == ".go" }
	return err == nil && slices.ContainsFunc(strings.Split(string(output), "\x00"), isCode)
}

// contains reports whether an absolute path is dir or below it, as written or after resolving symbolic links.
func contains(dir, path string) bool {
	isBelow := func(dir, path string) bool {
		relative, err := filepath.Rel(dir, path)
		return err == nil && filepath.IsLocal(relative)
	}
	return isBelow(dir, path) || isBelow(resolve(dir), resolve(path))
}

// resolve returns a path without symbolic links, or unchanged if it does not exist.
func resolve(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return path
}
