package machine

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// A caller has the frames of a [protocol.Caller].
type caller string

// ioWrapperDirs has the directories of code that only passes on a write.
var ioWrapperDirs = []string{
	"raftcheck/machine/", "raftcheck/devices/", "syscall/", "os/", "internal/", "io/", "bufio/", "bytes/", "strings/",
	"fmt/", "encoding/", "compress/", "archive/", "log/", "sync/", "runtime/", "golang.org/x/sys",
}

// String names the innermost function of the program, and the innermost one in another package or the next one. An
// example is "bolt.(*Tx).write, tx.go:12, from main.save, save.go:7".
func (c caller) String() string {
	if thread, frames, _ := strings.Cut(string(c), "\n"); strings.HasPrefix(thread, "thread \"") {
		return strings.Join(append(placesOf(frames), thread), ", in ")
	}
	var names, dirs []string
	for line := range strings.Lines(string(c)) {
		function, place, _ := strings.Cut(strings.TrimSpace(line), "\t")
		if !slices.ContainsFunc(ioWrapperDirs, func(dir string) bool { return strings.HasPrefix(place, dir) }) {
			names = append(names, path.Base(function)+", "+path.Base(place))
			dirs = append(dirs, path.Dir(place))
		}
	}
	if len(names) < 2 {
		return cmp.Or(strings.Join(names, ""), "the standard library")
	}
	other := slices.IndexFunc(dirs, func(dir string) bool { return dir != dirs[0] })
	return names[0] + ", from " + names[max(1, other)]
}
