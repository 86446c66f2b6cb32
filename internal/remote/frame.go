package remote

import (
	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/raftiface"
)

// An op says what a frame means. The comments name the fields of the request, and then those of its answer.
type op int

// A proxy sends these requests. The first one says what the process is.
const (
	opDescribe   op = iota + 1 // → Data
	opRaft                     // Setup → Handlers
	opServer                   // Setup → Handlers
	opClient                   // Setup
	opController               // Setup

	opHandle   // Method, Message → OK, and Message or the error in Text
	opStart    // Command → Index, Term, OK
	opGetState // → Term, OK
	opSnapshot // Index, Snapshot
	opGet      // Key → Value, and the result of opPut
	opPut      // Key, Value → OK, or Maybe, or the error in Text
	opAppend   // as opPut
	opJoin     // Groups
	opLeave    // Groups
	opMove     // Index is the shard, and Group

	opSetStalls // Index is that of [cluster.Host.StallsOneIn]; it has no answer
)

// A guest sends these requests.
const (
	opCall  op = iota + 100 // Group, Index, Method, Message → OK, Message
	opSend                  // Group, Index, Method, Message; it has no answer
	opSave                  // Data, Snapshot; it has no answer
	opApply                 // Applied, and its command as Command or else as Text
	opStall                 // Place
)

// opAnswer answers the request with the same ID.
const opAnswer op = 200

// A frame is a request or an answer. Each direction is one stream of encoding/gob.
type frame struct {
	Op op
	ID int

	OK, Maybe                bool
	Group, Index, Term       int
	Groups                   []int
	Method, Key, Value, Text string
	Data, Snapshot           []byte
	Message                  labrpc.Encoded
	Command                  *cluster.Command
	Applied                  raftiface.ApplyMsg // without its command
	Place                    bubble.LockPlace
	Setup                    *setup
	// Handlers says for each method whether it answers calls. Otherwise it takes datagrams.
	Handlers map[string]bool

	// Hints are the new ones of [labrpc.Hint]. Each frame of a guest may have them.
	Hints []string
}

// A setup has what a process needs of its environment.
type setup struct {
	Service         string // its name
	Sizes           []int  // of the groups; a Raft has one group
	Group, Me       int
	MaxRaftState    int
	State, Snapshot []byte
}
