module github.com/raftcheck/raftcheck

go 1.26

require (
	github.com/anishathalye/porcupine v1.3.1
	github.com/stretchr/testify v1.12.1
	go.yaml.in/yaml/v3 v3.0.5
	golang.org/x/sys v0.47.0
)

// These packages have nothing to run on the reference Raft, so go test ./suites/... should not have to compile them
// and the simulated machine. They can be imported and tested by name, as .ci/run does; only wildcards skip them.
ignore (
	./suites/programtest
	./suites/statemachine
	./suites/storage
)
