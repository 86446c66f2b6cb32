// Package serviceiface is the contract for a key-value service that uses raftcheck's network and disk, as the
// services of the MIT labs do.
//
// Describe yours in a [Service], which says how to start a [Server] and how to create a [Client], and pass it to
// suites.RunService. The suites record what the clients see during faults, and check that this history is
// linearizable. A client that also implements [Appender], [Deleter] or [Swapper] gets those operations too.
//
// If a client returns an error, the outcome of its operation is unknown, unless the error wraps [ErrRefused].
//
// The directory examples/kv has a complete service.
package serviceiface
