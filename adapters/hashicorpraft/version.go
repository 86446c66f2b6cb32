package hashicorpraft

import (
	"runtime/debug"
	"strconv"
)

// version returns the version of the library in this program, or the fork that replaces it.
func version() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, m := range info.Deps {
			switch {
			case m.Path != "github.com/hashicorp/raft":
			case m.Replace == nil:
				return m.Version
			case m.Replace.Path == m.Path:
				return m.Replace.Version
			default:
				return m.Replace.Path + " " + m.Replace.Version
			}
		}
	}
	return ""
}

// currentTerm returns the library's term. CurrentTerm is faster than Stats, but exists only since v1.7.2.
func (r *Raft) currentTerm() uint64 {
	if library, ok := any(r.raft).(interface{ CurrentTerm() uint64 }); ok {
		return library.CurrentTerm()
	}
	term, _ := strconv.ParseUint(r.raft.Stats()["term"], 10, 64) // always a number
	return term
}
