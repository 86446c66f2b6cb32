// Package services is the subject for a key-value service whose servers and clients use raftcheck's network, as in the
// labs. A scenario calls methods of [Services], and those of package sim.
//
//	services.go    the beginning and the end of a run, and leaders
//	port.go        calls the client under test, and watches its requests
//	requests.go    the requests and the probe of random schedules
//	absence.go     clients that are cut off for long
//	unanswered.go  finds a leader that never answers a request
//	shards.go      groups, and the clients that move shards
//	explain.go     what a failure says about the service
package services
