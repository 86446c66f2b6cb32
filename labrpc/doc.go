// Package labrpc simulates the network between the replicas of a cluster.
//
// A [Network] has a [Link] for each ordered pair of replicas. The [Conditions] of a link can
// delay, lose and duplicate messages. A link can also be cut, or hold messages until it is
// released. Large messages take time; see [Network.SetBandwidth]. An RPC ([raftiface.Peer.Call]) is two messages: the
// request on one link, and the reply on the opposite one. A datagram ([raftiface.Peer.Send]) is one message.
//
// A delayed request or datagram can reach a replica that has restarted since it was sent. A reply reaches only the node
// that made the call, and a request of more than 4 KB only the node that it was sent to.
//
// # One seed, one trace
//
// In a [testing/synctest] bubble, the same seed gives the same events. For this, the network
// does not depend on the order in which goroutines run:
//
//   - What happens to a message follows from the seed, the link, the content, and how often
//     this content was sent on this link before.
//   - No two events of the network are at the same instant, not even modulo a millisecond.
//     See [Network.After].
//
// There is one exception. Two goroutines may send the same content on the same link at the
// same instant. Then the Go scheduler chooses which message is the first.
//
// # Messages
//
// The network copies arguments and replies when they are sent, and again for each delivery,
// so sender and receiver share no memory. As in encoding/gob, only exported fields are sent,
// without functions and channels, and types may implement their own encoding. There are two
// differences: a nil slice or map stays nil and an empty one stays empty, and types in
// interfaces need no registration.
//
// # Handlers
//
// A replica answers RPCs with exported methods, as in net/rpc and the 6.824 labs. See
// [Node.Serve].
package labrpc
