// Package clients has the clients of all subjects. A [Client] draws operations, sends them through the [Port] of its
// subject, and records them in the history of its [Pool].
//
//	kinds.go     the kinds of operations, and the functions of users that execute them
//	client.go    executes and records one operation, and makes the last reads of a run
//	workload.go  draws operations
//	keys.go      draws keys
//	followup.go  what comes after a random operation: swaps, deletes, and reads of deleted keys
//	pool.go      the clients of a run: those that are busy all the time, and spare ones
package clients
