package lab

import "os/exec"

// sandbox returns the beginning of a command line that runs a submission in a sandbox
// (https://github.com/containers/bubblewrap), or nil if that does not work here. The program has no network
// and no other processes. It can read only the files in dir and those of the system, and write only to one directory.
func sandbox(dir, writable string) []string {
	command := []string{"bwrap", "--unshare-all", "--die-with-parent", "--new-session",
		"--dev", "/dev", "--proc", "/proc",
		"--ro-bind", "/usr", "/usr", "--ro-bind-try", "/lib", "/lib", "--ro-bind-try", "/lib64", "/lib64"}
	if exec.Command(command[0], append(command[1:], "--", "/usr/bin/env", "true")...).Run() != nil {
		return nil
	}
	return append(command, "--ro-bind", dir, dir, "--bind", writable, writable, "--setenv", "TMPDIR", writable, "--")
}
