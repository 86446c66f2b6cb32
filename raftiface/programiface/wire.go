package programiface

import (
	"bufio"

	"github.com/raftcheck/raftcheck/raftiface"
)

// A Wire is one end of a TCP connection between two servers of a [Program]. [Program.Decode] reads it, and reports
// the Raft messages that this end sends. The other end has a Wire of its own.
//
// The function runs in the test's process, and only while the server writes to the connection. A read waits for more
// bytes, and never fails. When the connection closes, the function is terminated inside that read. Only one function
// runs at a time, and it must not start goroutines that use the Wire.
type Wire struct {
	// From is the number of the server at this end, and To that of the other one.
	From, To int
	// Dialed means that this end has opened the connection. Port is the port that was dialed.
	Dialed bool
	Port   int
	// Sent has the bytes that this end writes. Received has the bytes that have reached it. Some replies
	// cannot be read without their requests.
	Sent, Received *bufio.Reader
	// Servers maps each server's address and name, without a port, to its number. All Wires of a run share
	// the map. The function may add the names that the program gives to its servers.
	Servers map[string]int

	// Report reports a message that this end sends. Call it before reading past the end of the message.
	//
	// A request and its reply have the same call, which is not 0. It differs from that of the connection's other
	// pending requests. The call is 0 if replies do not refer to requests. Then they need [raftiface.Message.Match].
	Report func(m raftiface.Message, call int)
	// Configure says that the next message has an entry that changes the membership. For a snapshot with members, this
	// is its last entry. The change function returns the membership as of this entry. Configure calls it at once.
	Configure func(entry raftiface.EntryID, change func(before raftiface.Membership) raftiface.Membership)
}
