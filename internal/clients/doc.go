// Package clients has the clients of all subjects. A [Client] sends operations through the [Port] of its subject, and
// records them in the history of its [Pool].
package clients
