// Package rules checks a run from its events. It has all properties that raftcheck checks (properties.go), and finds
// the facts that explain a failure. A fact says what the events show, and never what the code may have done.
//
// An [Observer] receives the events while the run goes on, and keeps the first [Failure]. Two parts find it:
//   - safety.go and commands.go check what replicas return and apply.
//   - checker.go finds the first message that no correct Raft sends. If a run ends with two leaders or a lost entry,
//     the message that caused it was often sent seconds before. Package internal/fields reads messages in the terms of
//     the paper's Figure 2. rules.go lists the rules, and electionrules.go and logrules.go have their checks.
//
// Each message is compared with a model of the replicas (model.go, members.go), which follows from the earlier
// messages. The model of a replica has three parts:
//   - statements.go has what the replica said: its terms, its votes, and the entries that it acknowledged.
//   - inbox.go has what it received.
//   - activity.go has what it does to make progress. From that, heartbeats.go finds silent leaders, and obstacles.go
//     explains why a cluster makes no progress.
//
// The copy of a lab also reports its assignments (variables.go). blame.go, standstills.go and panics.go find the one
// that has led to a failure of safety, to a lack of progress, or to a panic.
//
// features.go holds a Raft to the features that it declares, and costs.go an efficient Raft to some bounds.
//
// known.go matches a failure with known issues. facts.go lists the mechanisms that such an issue can name as its
// evidence, and electionfacts.go, logfacts.go and their siblings detect them.
//
// # What the rules for messages assume
//
// A replica sends a message when it leaves the replica. The messages of the instant of a
// crash are lost, and do not count. The content was true at some time before: a goroutine
// may send it late. So the order of messages of one replica follows from their terms. Times
// are only compared between an earlier message and the request that a reply answers, and with the time
// between two heartbeats.
//
// A later leader may have overwritten what a replica acknowledged. Then the replica is not
// bound to it. A pre-vote has no such effect.
//
// The model does not know what the saved bytes mean. But if a replica has not saved anything
// since it received an entry or a request for its vote, it cannot have persisted them.
//
// The bytes of a whole program show less than calls do. wire.go says what follows from that.
//
// If some messages cannot be read, only those rules are checked that compare two messages.
// The others could fail because of a message that was not read. [Checker.Off] lists the rules that missed something.
package rules
