package process

import (
	"os/exec"
	"syscall"
)

// EndWithThread kills a command when the thread ends that has started it. So the command also ends if this process is
// killed. Go ends a thread only with a goroutine that is locked to it. If this process runs code that may do so, start
// the command inside [Lasting].
func EndWithThread(c *exec.Cmd) {
	if c.SysProcAttr == nil {
		c.SysProcAttr = &syscall.SysProcAttr{}
	}
	c.SysProcAttr.Pdeathsig = syscall.SIGKILL
}
