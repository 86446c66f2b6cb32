package hooks

// EnterReplica assigns the calling goroutine, and those that it starts from now on, to a replica.
func EnterReplica(replica int) {
	if Node != nil {
		Node(replica + 1)
	}
}

// CurrentReplica returns the replica to which the calling goroutine belongs. It returns -1 if there is none, or if the
// binary was not built with raftcheck exact.
func CurrentReplica() int {
	if Node == nil {
		return -1
	}
	return Node(0) - 1
}
