// Package library turns a Raft library into a whole program. It has the code that runs on simulated machines, in copies
// of the user's test. Package programs/replicas has the test's side.
//
//	program.go       describes that program, and has its client
//	server.go        the main function of a server
//	frontend.go      answers the clients
//	statemachine.go  the key-value store that the library replicates
//	control.go       the messages between a server and the test
package library
