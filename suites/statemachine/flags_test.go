package statemachine_test

// go test ./suites/... passes flags such as -raft.seeds to every package, so this one must accept them too.
import _ "github.com/raftcheck/raftcheck/internal/gotest"
