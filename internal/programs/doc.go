// Package programs is the subject for a whole program. Each node is a simulated machine that runs a server, and one
// more machine runs the clients. A scenario calls methods of [Programs], and those of package sim.
//
//	programs.go      the start and the end of servers, and the end of a run
//	start.go         how the cluster forms, and the mistakes in a test that prevent it
//	faults.go        the faults that only a real machine has
//	progress.go      waits for the syncs and the data of a server that catches up
//	availability.go  the probe: a majority accepts writes, and all servers come back
//	copies.go        compares the own copies of the servers
//	port.go          sends operations to the process of the clients
//	serve.go         that process
//	requests.go      the requests of random schedules, and the last reads
//	watches.go       the clients that watch, and the last watches
//	admin.go         the operations of the administrator
//	members.go       an operator removes and adds servers
//	model.go         the user's own operations
//	search.go        checks these operations with Porcupine
//	values.go        large values
//	leader.go        finds the leader
//	evidence.go      what a run has reached
//	silent.go        servers and clients that do not answer
//	verdict.go       the failures for which the program may not be to blame
//	certificates.go  certificates that are not valid on the simulated date
//	report.go        what a failure says about the program
package programs
