package gotest

import (
	"encoding/json"
	"errors"
	"flag"
	"net"
	"os"
	"strings"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/runfile"
)

var changeFlag = flag.String("raft.change", "", "changes to the run of one seed, such as \"0.9s: crash 1; 1.002775s: lose 1->2\"")

// ServeVar is an environment variable with the path of a Unix socket. If it is set, a replay command stays running, so
// that it is compiled only once. It reads changes from the socket as JSON strings, and answers each with a run.json.
const ServeVar = "RAFTCHECK_SERVE"

// isWhatIf reports whether the user changes runs. Then each run has all details and files, and runs only once.
func isWhatIf() bool { return *changeFlag != "" || os.Getenv(ServeVar) != "" }

// parseChanges returns the changes of -raft.change.
func parseChanges(seeds uint64) ([]cluster.Change, error) {
	if isWhatIf() && seeds != 1 {
		return nil, errors.New("want one seed, such as -raft.seed=1: changes name events of one run")
	}
	return cluster.ParseChanges(*changeFlag)
}

// serve answers on the socket until it is closed. Each run has a new process, so that it cannot affect the next one.
func (s *test) serve(socket string, seed uint64) {
	conn, err := net.Dial("unix", socket)
	if err != nil {
		s.Fatal(err)
	}
	defer conn.Close()
	given, more := *changeFlag, ""
	for requests := json.NewDecoder(conn); !s.Failed() && requests.Decode(&more) == nil; {
		_ = flag.Set("raft.change", strings.Trim(given+"; "+more, "; ")) // child processes get the flags that are set
		s.crashes.Store(0)
		for r := range s.inChildren(seed, seed+1, 1) {
			_, _ = conn.Write(r.Files[runfile.Name]) // after an error, the next read fails
		}
	}
}
