package machine

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// systemPath is the default PATH of Debian and Docker.
const systemPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// shellWord matches a word of a shell command that may be the name or the path of a program.
var shellWord = regexp.MustCompile(`[\w.+/-]+`)

// searchPath returns the PATH for a native program whose arguments and variables are texts. Each directory costs
// syscalls, and so changes the run. The result therefore has only those of the user's own directories that provide a
// program which the texts name, followed by [systemPath].
func searchPath(texts []string) string {
	needed := map[string]bool{}
	for _, word := range shellWord.FindAllString(strings.Join(texts, " "), -1) {
		if strings.Contains(word, "/") {
			continue
		}
		if path, err := exec.LookPath(word); err == nil {
			needed[filepath.Dir(path)] = true
		}
	}

	system := filepath.SplitList(systemPath)
	var own []string
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		dir = filepath.Clean(dir)
		if needed[dir] && !slices.Contains(system, dir) && !slices.Contains(own, dir) {
			own = append(own, dir)
		}
	}
	return strings.Join(append(own, system...), ":")
}
