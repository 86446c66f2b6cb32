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

// maxScriptSize is the size in bytes of the largest file that is searched for the names of programs.
const maxScriptSize = 64 << 10

// searchPath returns the PATH for a native command. Each directory costs syscalls, and so changes the run. The result
// therefore has only those of the user's own directories that provide a program which the command or its scripts name,
// followed by [systemPath]. root is the machine's disk, which may have scripts too.
func searchPath(command Command, root string) string {
	home, _ := os.Getwd()
	search := programSearch{bases: []string{"/", home, root}, seen: map[string]bool{}, dirs: map[string]bool{}}
	search.scan(strings.Join(slices.Concat([]string{command.Path}, command.Args, command.Env), " "))

	system := filepath.SplitList(systemPath)
	var before, after []string
	own := &before
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		dir = filepath.Clean(dir)
		if dir == "/usr/bin" { // Later directories must not shadow it.
			own = &after
		}
		if search.dirs[dir] && !slices.Contains(system, dir) {
			*own = append(*own, dir)
			delete(search.dirs, dir)
		}
	}
	return strings.Join(slices.Concat(before, system, after), ":")
}

// A programSearch finds the programs that a text may start.
type programSearch struct {
	bases []string        // the directories to which the path of a script may be relative
	seen  map[string]bool // the words so far
	dirs  map[string]bool // the directories in PATH that provide one of them
}

func (s programSearch) scan(text string) {
	for _, word := range shellWord.FindAllString(text, -1) {
		if s.seen[word] {
			continue
		}
		s.seen[word] = true

		if path, err := exec.LookPath(word); err == nil && !strings.Contains(word, "/") {
			s.dirs[filepath.Dir(path)] = true
			shebang, _, _ := strings.Cut(readScript(path), "\n")
			s.scan(shebang)
		}
		for _, base := range s.bases {
			s.scan(readScript(filepath.Join(base, word)))
		}
	}
}

// shellComment matches a line of a shell script that is a comment, other than a shebang.
var shellComment = regexp.MustCompile(`(?m)^\s*#[^!\n].*`)

// readScript returns the commands of a shell script, the shebang of any other script, or "".
func readScript(path string) string {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 || info.Size() > maxScriptSize {
		return ""
	}
	content, _ := os.ReadFile(path)
	firstLine, _, _ := strings.Cut(string(content), "\n")
	hasShebang := strings.HasPrefix(firstLine, "#!")
	switch {
	case filepath.Ext(path) == ".sh", hasShebang && strings.Contains(firstLine+" ", "sh "):
		return shellComment.ReplaceAllString(string(content), "")
	case hasShebang:
		return firstLine
	}
	return ""
}
