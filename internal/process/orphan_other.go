//go:build !linux

package process

import "os/exec"

// KillOnParentDeath has no effect here. The command can notice the end of its input.
func KillOnParentDeath(*exec.Cmd) {}
