//go:build linux && amd64

package supervisor

import (
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/devices"
)

// Many files in /etc and /proc describe the host, or change from one moment to the next. When the program opens one by
// its absolute path, it gets a synthetic file with fixed content, or ENOENT.

// syntheticFiles returns the content of each synthetic file by path. /proc/self stands for any process or thread.
func syntheticFiles() map[string]string {
	const meminfo = "MemTotal: 2097152 kB\nMemFree: 1048576 kB\nMemAvailable: 1048576 kB\nBuffers: 0 kB\n" +
		"Cached: 0 kB\nSwapTotal: 0 kB\nSwapFree: 0 kB\n"
	const mounts = "/dev/vda / ext4 rw 0 0\n"
	const numericStatFields = 49 // those after the state; see proc_pid_stat(5)
	passwd := fmt.Sprintf("root:x:0:0::/root:/bin/sh\nraftcheck:x:%d:%[1]d::%s:/bin/sh\n", User, Root)

	return map[string]string{
		"/etc/group":         fmt.Sprintf("root:x:0:\nraftcheck:x:%d:\n", User),
		"/etc/hostname":      hostname() + "\n",
		"/etc/hosts":         string(devices.Machine.Hosts),
		"/etc/nsswitch.conf": "passwd: files\ngroup: files\nhosts: files\n",
		"/etc/passwd":        passwd,
		"/etc/resolv.conf":   "",

		"/proc/cpuinfo": "processor\t: 0\nphysical id\t: 0\ncore id\t\t: 0\ncpu cores\t: 1\n\n",
		"/proc/loadavg": "0.00 0.00 0.00 1/1 1\n",
		"/proc/meminfo": meminfo,
		"/proc/mounts":  mounts,
		"/proc/stat":    "cpu  0 0 0 0 0 0 0 0 0 0\ncpu0 0 0 0 0 0 0 0 0 0 0\nbtime 1\n",
		"/proc/uptime":  "1.00 1.00\n",
		"/proc/version": "Linux\n",

		"/proc/self/mounts": mounts,
		"/proc/self/stat":   "1 (program) R" + strings.Repeat(" 0", numericStatFields) + "\n",
		"/proc/self/statm":  "1 1 0 0 0 0 0\n",
		"/proc/self/status": "Name:\tprogram\nVmSize:\t4 kB\nVmRSS:\t4 kB\nThreads:\t1\n",
	}
}

// writeSyntheticFiles stores the synthetic files in [supervisorDir].
func (fs *fileSystem) writeSyntheticFiles() {
	for path, content := range syntheticFiles() {
		stored := supervisorDir + "/" + strings.ReplaceAll(path, "/", "-")
		check(os.WriteFile(stored, []byte(content), 0o444))
		fs.synthetic[path] = stored
	}
}

// taskDirPattern matches the procfs directory of a process or thread.
var taskDirPattern = regexp.MustCompile(`^/proc/(self|thread-self|\d+)(/task/\d+)?`)

// redirect returns the path to open in place of the one that the program has named, which is usually the same. Files in
// /proc are hidden unless they are synthetic or on a short list.
func (fs *fileSystem) redirect(path string) (replacement string, isVisible bool) {
	if stored, ok := fs.synthetic[path]; ok {
		return stored, true
	}
	if !strings.HasPrefix(path, "/proc/") {
		return path, true
	}

	generic := taskDirPattern.ReplaceAllString(path, "/proc/self")
	if rest, ok := strings.CutPrefix(generic+"/", "/proc/self/"); ok {
		switch entry, _, _ := strings.Cut(rest, "/"); entry {
		case "", "auxv", "cmdline", "comm", "cwd", "environ", "exe", "fd", "maps", "task":
			return path, true
		}
	}
	stored, ok := fs.synthetic[generic]
	return stored, ok
}
