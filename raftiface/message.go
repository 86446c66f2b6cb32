package raftiface

import "fmt"

// A MessageKind is the kind of a message between replicas.
type MessageKind int

// These are the messages of Figures 2 and 13, and pre-votes (thesis, section 9.6). All
// others, such as TimeoutNow, are MessageOther. The suites do not check what those say.
const (
	MessageOther MessageKind = iota
	MessageRequestVote
	MessageRequestVoteReply
	MessageAppendEntries
	MessageAppendEntriesReply
	MessageInstallSnapshot
	MessageInstallSnapshotReply
	MessagePreVote
	MessagePreVoteReply
)

// An EntryID identifies a log entry (§5.3). The zero value stands for the position
// before the first entry.
type EntryID struct{ Index, Term int }

// String describes the entry for reports.
func (e EntryID) String() string { return fmt.Sprintf("index %d of term %d", e.Index, e.Term) }

// A Message is the content of a message between replicas in the paper's terms. See
// [Options.Translate].
type Message struct {
	Kind MessageKind
	// Term is the sender's term as given in the message. In a pre-vote and its reply, it
	// may also be the term of the proposed election.
	Term int
	// Last is the last entry of a candidate's log or of a snapshot.
	Last EntryID
	// Prev is the entry before Entries. It may be zero in a heartbeat that does not
	// contain it.
	Prev    EntryID
	Entries []EntryID
	// Commit is the leader's commit index, or negative if the message does not
	// contain it.
	Commit int
	// Yes is voteGranted or success.
	Yes bool
	// Match is only needed in replies to AppendEntries and InstallSnapshot that are
	// sent as datagrams. It is the last index at which the log is then known to
	// match the leader's, or zero if the message does not say so. For the reply to
	// a [Peer.Call], the request is known.
	Match int
}
