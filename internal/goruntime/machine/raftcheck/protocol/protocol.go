// Package protocol has the records that a test and a process exchange. Both compile it: a process has it in its
// standard library, as raftcheck/protocol.
//
// They share memory with an inbox and an outbox, and take turns. One step is:
//
//	test: appends records to the inbox, the last one is Step, and writes a byte to Wake
//	process: reads the inbox, and runs until all its goroutines wait
//	process: appends all that it does to the outbox, the last record is Idle, and writes a byte to Done
//	test: reads the outbox
//
// If the process ends during a step, the outbox still has what it did before. It may also interrupt a step with a
// record that asks the test to catch up. The test then reads the outbox, and answers with a byte to Wake.
package protocol

import (
	"iter"
	"unsafe"
)

// A process inherits these descriptors.
const (
	Wake   = 3 + iota // a pipe from the test
	Done              // a pipe to the test
	Shared            // the shared memory
	Root              // its directory
	Crash             // a file that gets a copy of a panic, also if the program has redirected its standard error
)

// RootPath is the path of a process's directory. It is the same in all runs, and C code can use it, too.
const RootPath = "/proc/self/fd/6"

// Variable is the first variable of a process's environment. It has the seed in 16 hexadecimal digits.
const Variable = "RAFTCHECK_MACHINE"

// Control is the descriptor of a socket that is connected to the test. Its number in records is 0.
const Control = 10000

// FirstAddress is the IPv4 address of machine 0, 127.0.1.1. The other machines follow it.
const FirstAddress = 127<<24 | 1<<8 | 1

// A Kind says what a [Record] means.
type Kind uint32

// The test sends these kinds.
const (
	Setup     Kind = iota + 1 // this is machine A of B, and has the process number C; Data is /etc/hosts
	Step                      // the monotonic clock shows A nanoseconds, and the wall clock B
	Signal                    // A
	SetDisk                   // a sync takes up to A nanoseconds; the disk is full if B is 1
	FailDisk                  // the A-th write or sync from now fails; 0 means none
	Stall                     // one lock in A waits up to B nanoseconds at the places of the seed C; A may be 0
	AskStacks                 // of all goroutines
	Incoming                  // the listener B has the connection A from the address Data
	Connected                 // connection A
	Reset                     // connection A; B is the number of the error, or 0 after a packet RST
	LogCalls                  // asks a supervisor for Calls
)

// Both sides send these kinds. A process numbers its sockets from 1 upwards, and the test numbers the connections that
// it gives to a listener from -1 downwards. An address is a text such as "127.0.1.1:80", or the path of a Unix socket.
const (
	Data     Kind = iota + 100 // on connection A
	Finish                     // no more data follows on connection A
	Datagram                   // between port A and port C of the IPv4 address B
)

// A process sends these kinds. It numbers the files that it opens, and the callers. Paths are relative to its
// directory.
const (
	Idle     Kind = iota + 200 // until the monotonic clock shows A, or for ever if A is 0; B is 1 if a thread can run
	Print                      // to standard output or standard error
	Stacks                     // of all goroutines
	Limit                      // of the simulation with the [Harm] A; Data is a sentence about it
	Listen                     // socket A listens at the address Data
	Dial                       // socket A; the first B bytes of Data are its address, and the others the peer's
	Close                      // socket A
	Caller                     // A has the frames in Data, one per line: a function, a tab, a file and a line
	Open                       // the path Data as file A; B is 1 if this creates it
	Mkdir                      // the path Data
	Remove                     // the path Data
	Rename                     // the first A bytes of Data are the old path, and the others the new one
	Link                       // the same for a hard link
	Symlink                    // the same for a symbolic link with its target
	Write                      // Data to file A at offset B
	Resize                     // file A to the length B
	Sync                       // of file A, which began after C Writes of the process; B is 1 for fdatasync
	SyncAll                    // of all files
	Failed                     // a call on file A has failed because of SetDisk or FailDisk; B is 1 for a sync
	Mapped                     // file A can be changed through memory
	Released                   // file A
	Stalled                    // a goroutine waits before a lock
	Mode                       // the path Data has the mode A of stat
	CallsC                     // the process calls a function in C
	Endless                    // goroutine A is in an endless loop; the latest Stacks have it
)

// Only a supervisor sends these kinds.
const (
	Exited         Kind = iota + 250 // the program, with the status A; Data describes a crash; B is an [Ending]
	Thread                           // A has the name Data
	Calls                            // Data has a [Call] for each system call
	Stderr                           // a process has written Data to descriptor 2, wherever that leads
	Busiest                          // the running process that has done the most work has the command line Data
	ScratchSynced                    // the program has synced the path Data, which its next start will not find
	ScratchRemoved                   // the program has removed such a path
)

// An Ending says who has ended the program of a supervisor.
type Ending int64

const (
	ByItself      Ending = iota // It has exited or crashed.
	ByMemoryLimit               // The supervisor has killed it.
	ByHost                      // It has got a signal from outside of the simulation.
)

// A Call is a system call of a program.
type Call struct {
	At             int64  // on the monotonic clock
	Hash           uint64 // of its place, and of the data that it writes
	Thread, Number int32
}

// A Harm says whether a limit of the simulation can make a correct program fail.
type Harm int64

const (
	Harmless  Harm = iota // It cannot.
	Probed                // Runtimes often reach it, without harm. It can only keep a cluster from forming.
	Optional              // Many programs do without the feature. A cluster that has worked since then does.
	Harmful               // It can, at any time.
	Preempted             // A computation was paused, so its virtual duration depends on the host's speed.
)

// A process interrupts a step with these kinds.
const (
	Waiting  Kind = iota + 300 // for the test to repeat the earlier records
	Changing                   // a change of a file follows, unless its call fails
	Adopt                      // file A has changes that no record shows
	AskRoom                    // for A more bytes on the disk; the answer is 1 if they fit
)

// These kinds control the flow on connection A. Offsets count the bytes of one direction from its beginning.
const (
	SetOptions Kind = iota + 400 // from a process: it has dialed, accepted or changed A, and Data are its [Options]
	Consumed                     // from a process: the program has read B more bytes
	Window                       // from the test: the other end has room for the bytes before the offset B
)

// Interrupts reports whether a process waits for the test after a record of this kind.
func (k Kind) Interrupts() bool { return Waiting <= k && k <= AskRoom }

// A Record is a message between the test and a process. In the records that change files, C is the caller, except in
// Sync. The Data of a Sync of only some pages are their offset and their length, as two int64.
type Record struct {
	Kind    Kind
	A, B, C int64
	Data    []byte
}

// header is a record in a box. The data follow it, and are padded to a multiple of eight bytes.
type header struct {
	kind    Kind
	size    uint32
	a, b, c int64
}

const headerSize = int(unsafe.Sizeof(header{}))

// A Box is memory with records. Its first eight bytes are the number of bytes that follow.
type Box []byte

// The kernel provides only the pages that are used.
const (
	outboxSize  = 1 << 30
	inboxSize   = 1 << 28
	environSize = 1 << 22

	// SharedSize is the size of the shared memory.
	SharedSize = outboxSize + inboxSize + environSize
)

// Boxes returns the parts of the shared memory. The data of each record in environ are a variable that the process can
// look up. These variables are not in its heap, so they do not change its addresses.
func Boxes(shared []byte) (inbox, outbox, environ Box) {
	return shared[:inboxSize], shared[inboxSize:][:outboxSize], shared[inboxSize+outboxSize:]
}

func (b Box) used() *int { return (*int)(unsafe.Pointer(&b[0])) }

// Size returns the number of bytes of all records.
func (b Box) Size() int { return *b.used() }

// Append adds a record. It reports whether there was room for it.
func (b Box) Append(r Record) bool {
	at := 8 + *b.used()
	size := headerSize + (len(r.Data)+7)&^7
	if size > len(b)-at {
		return false
	}
	*(*header)(unsafe.Pointer(&b[at])) = header{r.Kind, uint32(len(r.Data)), r.A, r.B, r.C}
	copy(b[at+headerSize:], r.Data)
	*b.used() += size
	return true
}

// All yields the records. Their data are in the box.
func (b Box) All() iter.Seq[Record] {
	return func(yield func(Record) bool) {
		for at := 8; at < 8+*b.used(); {
			h := *(*header)(unsafe.Pointer(&b[at]))
			at += headerSize
			if !yield(Record{h.kind, h.a, h.b, h.c, b[at:][:h.size:h.size]}) {
				return
			}
			at += (int(h.size) + 7) &^ 7
		}
	}
}

// Clear removes all records.
func (b Box) Clear() { *b.used() = 0 }
