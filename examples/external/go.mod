module example.com/tinyraft

go 1.26

require github.com/raftcheck/raftcheck v0.0.0

require (
	github.com/anishathalye/porcupine v1.3.1 // indirect
	go.yaml.in/yaml/v3 v3.0.5 // indirect
	golang.org/x/sys v0.47.0 // indirect
)

replace github.com/raftcheck/raftcheck => ../..

tool github.com/raftcheck/raftcheck/cmd/raftcheck
