// Package project names the module of raftcheck.
package project

import "runtime/debug"

// Module is the import path of this module.
const Module = "github.com/raftcheck/raftcheck"

// Command is the import path of the command raftcheck.
const Command = Module + "/cmd/raftcheck"

// Version returns the version of this module in the running program, or "(devel)" if the build does not record one.
func Version() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, m := range append(info.Deps, &info.Main) {
			if m.Path == Module && m.Version != "" {
				return m.Version
			}
		}
	}
	return "(devel)"
}
