package process

import (
	"os/exec"
	"syscall"
)

// KillOnParentDeath kills a command when the thread that started it ends (PR_SET_PDEATHSIG). So the command also ends
// if this process is killed. Go ends a thread only with a goroutine that is locked to it. If this process runs code
// that may do so, start the command inside [OnPermanentThread].
func KillOnParentDeath(c *exec.Cmd) {
	if c.SysProcAttr == nil {
		c.SysProcAttr = &syscall.SysProcAttr{}
	}
	c.SysProcAttr.Pdeathsig = syscall.SIGKILL
}
