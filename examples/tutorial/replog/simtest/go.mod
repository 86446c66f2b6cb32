module simtest

go 1.26

require (
	example.com/replog v0.0.0
	github.com/raftcheck/raftcheck v0.0.0
	go.etcd.io/raft/v3 v3.7.0
	google.golang.org/protobuf v1.36.11
)

require (
	github.com/anishathalye/porcupine v1.3.1 // indirect
	go.yaml.in/yaml/v3 v3.0.5 // indirect
	golang.org/x/sys v0.47.0 // indirect
)

replace example.com/replog => ../

replace github.com/raftcheck/raftcheck => ../../../..

tool github.com/raftcheck/raftcheck/cmd/raftcheck
