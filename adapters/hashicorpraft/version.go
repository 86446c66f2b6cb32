package hashicorpraft

import (
	"path"
	"reflect"
	"runtime"
	"strconv"
	"strings"

	"github.com/hashicorp/raft"
)

// version returns the version of the library in this binary, or the directory of a fork. It uses the path
// of a source file, because the build information of a test has no dependencies.
func version() string {
	f := runtime.FuncForPC(reflect.ValueOf(raft.NewRaft).Pointer())
	file, _ := f.FileLine(f.Entry())
	dir := path.Dir(file)
	return dir[strings.LastIndex(dir, "@")+1:]
}

// currentTerm returns the library's term. CurrentTerm is faster than Stats, but exists only since v1.7.2.
func (r *Raft) currentTerm() uint64 {
	if library, ok := any(r.raft).(interface{ CurrentTerm() uint64 }); ok {
		return library.CurrentTerm()
	}
	term, _ := strconv.ParseUint(r.raft.Stats()["term"], 10, 64) // always a number
	return term
}
