package etcdraft

// strangerID is a node ID that no replica has.
const strangerID = 1 << 16

// forwardNoOps replaces a command on a replica that does not lead, if proposal forwarding is on. Start must drop the
// command there, so the library gets requests that the service never notices: an empty proposal, and a leadership
// transfer to a node that does not exist. That happens once per known leader, to keep the traffic low. The caller holds
// r.mu.
func (r *Raft) forwardNoOps() {
	lead := r.node.BasicStatus().Lead
	if lead == r.forwardedTo {
		return
	}
	r.forwardedTo = lead

	_ = r.node.Propose(nil) // Without a leader, the library drops it.
	r.handleReady()
	r.node.TransferLeader(strangerID)
}
