package raftiface

// KnownIssue declares that an implementation fails a scenario, how, and why. Other
// failures of that scenario are not expected.
type KnownIssue struct {
	// Scenario is the scenario's full name, such as "persistence/Figure8". It is
	// empty if the issue may appear in any scenario. Then Rare must be true.
	Scenario string
	// Property is the violated property as failures print it, such as "State
	// Machine Safety".
	Property string
	// Fact is optional. The failure must have a fact of this kind.
	Fact FactKind
	// Quote is an optional regular expression (package regexp) for the words of the
	// implementation in the failure. It must match the value of a panic, an error, the
	// last line before an exit, or the function in which a goroutine hangs or leaks.
	Quote string
	// Reason explains in one sentence what is wrong.
	Reason string
	// Address is a link to the reported issue, if there is one.
	Address string
	// Rare says that the scenario fails only with some seeds, or not every time
	// with the same seed.
	Rare bool
}

// A FactKind is a likely cause of a failure. It tells apart failures with the
// same property. The sentences of a failure may change in any
// version of raftcheck, but the kinds stay. runs.jsonl has the Kinds of each failure.
type FactKind string

const (
	// FactIgnoresOlderTerm is a replica that does not reply to messages of an older term.
	FactIgnoresOlderTerm FactKind = "ignores-older-term"
	// FactRejectsAfterSnapshot is a follower that keeps rejecting entries, although it
	// receives snapshots meanwhile.
	FactRejectsAfterSnapshot FactKind = "rejects-after-snapshot"
	// FactRejectsFirstEntry is a follower that keeps rejecting entries, even a request
	// that begins with the first entry.
	FactRejectsFirstEntry FactKind = "rejects-first-entry"
	// FactRequestsNoVotes is a voter that does not request votes, although the cluster lacks
	// a leader.
	FactRequestsNoVotes FactKind = "requests-no-votes"
	// FactWaitsInOldConfiguration is such a voter that has not applied the latest
	// configuration.
	FactWaitsInOldConfiguration FactKind = "waits-in-old-configuration"
	// FactAsksFormerVoters is a candidate that has not applied the latest configuration.
	// Replicas that are not voters anymore reject it.
	FactAsksFormerVoters FactKind = "asks-former-voters"
	// FactLostRename is a server of a whole program that shows the failure after a power
	// loss has undone a rename.
	FactLostRename FactKind = "lost-rename"
	// FactStandsStill is a cluster that recovers after the faults, but first makes no
	// progress for a long time.
	FactStandsStill FactKind = "stands-still"
)

var factKinds = []FactKind{
	FactIgnoresOlderTerm, FactRejectsAfterSnapshot, FactRejectsFirstEntry,
	FactRequestsNoVotes, FactWaitsInOldConfiguration, FactAsksFormerVoters,
	FactLostRename, FactStandsStill,
}
