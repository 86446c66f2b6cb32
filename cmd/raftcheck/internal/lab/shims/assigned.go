//go:build ignore

package raft

import raftcheckGlue "github.com/raftcheck/raftcheck/adapters/lab/glue"

// raftcheckAssigned follows each statement that sets the state of the Raft. This file becomes raftcheck_assigned.go in
// the student's package.
func raftcheckAssigned(statement, field string, owner, index, value interface{}) {
	raftcheckGlue.Assigned(statement, field, owner, index, value)
}
