package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/raftcheck/raftcheck/checker"
	"github.com/raftcheck/raftcheck/internal/bubble"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/labrpc/trace"
	"github.com/raftcheck/raftcheck/raftiface"
)

// An explainer returns what it knows about the failure of a run that has ended. It changes nothing, and it sees the
// failure as the check reported it.
type explainer func(s *Sim, r *rules.Result) rules.Explanation

// explainers has all explainers. Causes and context appear in this order, and summaries show only the first three facts
// of a failure. So an explainer that finds the bug comes before one that finds its consequences.
var explainers = []explainer{
	(*Sim).explainErasedSnapshot,
	(*Sim).explainTornSave,
	(*Sim).explainIgnoredAnswer,
	ofEvents((*rules.Result).ExplainDoubleVote),
	ofEvents((*rules.Result).ExplainLostState),
	ofEvents((*rules.Result).ExplainMisplacedEntries),
	ofEvents((*rules.Result).ExplainLastLogTerm),
	ofEvents((*rules.Result).ExplainBrokenRule),
	ofEvents((*rules.Result).ExplainWrongEntry),
	ofEvents((*rules.Result).ExplainDelivery),
	(*Sim).explainLocks,
	(*Sim).explainObstacles,
	ofCheck,
	ofPrograms((*Programs).explainLosses),
	ofEvents((*rules.Result).ExplainLoweredTerm),
	ofEvents((*rules.Result).ExplainOldTerm),
	(*Sim).explainMistakes,
	ofServices((*Services).explainValidMessages),
	ofEvents((*rules.Result).ExplainLeaders),
	ofServices((*Services).explainGroups),
	ofPrograms((*Programs).explainLogs),
}

// explain returns the failure of a run with its causes and its context.
func (s *Sim) explain(r *rules.Result) *rules.Failure {
	var all []rules.Explanation
	for _, explain := range explainers {
		all = append(all, explain(s, r))
	}
	return r.Failure.Explained(all...)
}

// ofCheck returns what the check knew that found the failure.
func ofCheck(_ *Sim, r *rules.Result) rules.Explanation { return r.Failure.Explanation() }

// ofEvents returns an explainer that needs only the result.
func ofEvents(explain func(*rules.Result) rules.Explanation) explainer {
	return func(_ *Sim, r *rules.Result) rules.Explanation { return explain(r) }
}

// ofServices returns an explainer for runs of whole servers.
func ofServices(explain func(*Services, *rules.Result) rules.Explanation) explainer {
	return func(s *Sim, r *rules.Result) (e rules.Explanation) {
		if c, ok := s.system.(*Services); ok {
			e = explain(c, r)
		}
		return e
	}
}

// A scene has what is gone after the run, because all replicas are killed then.
type scene struct {
	failure   *rules.Failure
	locks     []bubble.Lock // for which goroutines have waited long, the longest wait first
	obstacles rules.Explanation
}

// sceneOf returns the scene of the failure of a run. It is empty if that failure was found in the events or the
// history.
func (s *Sim) sceneOf(r *rules.Result) scene {
	if kept := s.scene.Load(); kept != nil && kept.failure == r.Failure {
		return *kept
	}
	return scene{}
}

// maxLocks is how many locks a failure lists.
const maxLocks = 4

// explainLocks names the mutexes for which goroutines wait, and blames a holder. If a call does not return, only the
// holder of the mutex for which this call waits can be blamed.
func (s *Sim) explainLocks(r *rules.Result) (e rules.Explanation) {
	locks, call := s.sceneOf(r).locks, r.Failure.Places
	isAboutCall := r.Failure.Property == rules.ContractStuck && len(call) > 0
	for _, lock := range locks[:min(len(locks), maxLocks)] {
		switch {
		case e.Places == nil && (!isAboutCall || slices.Contains(lock.Waiters, call[0])):
			e.Places, e.Causes = lock.Places, slices.Insert(e.Causes, 0, lock.Text)
		case !slices.Contains(e.Causes, lock.Text):
			e.Causes = append(e.Causes, lock.Text)
		}
	}
	return e
}

// explainObstacles names the reasons for a lack of progress that the messages show.
func (s *Sim) explainObstacles(r *rules.Result) rules.Explanation { return s.sceneOf(r).obstacles }

// explainMistakes repeats the hints of a run if they can be the cause: data was not what its sender or writer meant.
func (s *Sim) explainMistakes(r *rules.Result) (e rules.Explanation) {
	scene, p := s.sceneOf(r), r.Failure.Property
	if p == rules.Linearizability || p.Class() == rules.Liveness && len(scene.locks)+len(scene.obstacles.Causes) == 0 {
		e.Causes = s.mistakes
	}
	return e
}

// erasedSnapshot is the bug of replicas that save their state without their snapshot.
const erasedSnapshot = "Erased Snapshot"

// explainErasedSnapshot names a replica that lost its snapshot in a crash.
func (s *Sim) explainErasedSnapshot(*rules.Result) rules.Explanation {
	for _, n := range s.nodes {
		if place := n.storage.lostSnapshot(); place != "" {
			cause := fmt.Sprintf("replica %d lost its snapshot in a crash: "+
				"it had saved its state with an empty snapshot in %s", n.number, place)
			return rules.Explanation{Bug: erasedSnapshot, Causes: []string{cause}}
		}
	}
	return rules.Explanation{}
}

// explainTornSave names a replica that crashed between the saves of its state and its snapshot. A Raft that keeps
// entries before its snapshot may save them apart.
func (s *Sim) explainTornSave(r *rules.Result) rules.Explanation {
	p := r.Failure.Property
	mayFollow := p == rules.StateMachineSafety || p == rules.Linearizability || p == rules.ServiceLiveness ||
		p == rules.CatchUpLiveness || p == rules.SnapshotContent
	for _, n := range s.nodes {
		if place := n.storage.tornSave(); place != "" && mayFollow && s.config.Implementation.TrailingEntries == 0 {
			cause := fmt.Sprintf("replica %d crashed between two saves: the first had its shortened log, and the "+
				"second its snapshot. It must save both with one call, and not persist before that\n"+
				"  the second one is in %s", n.number, place)
			return rules.Explanation{Bug: "Snapshot Saved After Its State", Causes: []string{cause}, AnyOrder: true}
		}
	}
	return rules.Explanation{}
}

// explainIgnoredAnswer names a client that goes on asking although a server has answered that a key is missing.
func (s *Sim) explainIgnoredAnswer(r *rules.Result) (e rules.Explanation) {
	p := r.Failure.Property
	if cause := s.ignoredAnswer.Load(); cause != nil && (p == rules.ServiceLiveness || p == rules.ContractStuck) {
		e = rules.Explanation{Bug: "Ignored Answer", Causes: []string{*cause}, AnyOrder: true}
	}
	return e
}

// explainValidMessages blames the service for a wrong answer, if nothing speaks against its Raft.
func (c *Services) explainValidMessages(r *rules.Result) rules.Explanation {
	allValid := r.Rules.Sent > 0 && r.Rules.First == nil && r.Rules.Tolerated == nil && len(r.Rules.Unread) == 0
	if r.Failure.Property != rules.Linearizability || !allValid || c.explainErasedSnapshot(r).Bug != "" {
		return rules.Explanation{}
	}
	valid := "all messages between the servers are valid. " +
		"So the bug is in the service, or in what its Raft saves or applies"
	if cause := describeFirstAppend(r); cause != "" {
		return rules.Explanation{Causes: []string{cause}, Context: []string{valid}}
	}
	return rules.Explanation{Causes: c.describeReader(r), Context: []string{valid}}
}

// describeFirstAppend returns a cause if a key stays empty after an append, and no append has created any key.
func describeFirstAppend(r *rules.Result) string {
	if r.Check.Contradiction == nil {
		return ""
	}
	key := r.Check.Contradiction.Operations[0].Input.Key
	isPut, isAppended, lost := map[string]bool{}, false, 0
	for _, op := range r.History { // in the order of their calls
		switch k := op.Input.Key; {
		case op.Input.Kind == checker.Append:
			isAppended = isAppended || k == key && op.Outcome == checker.Done
		case op.Input.Kind != checker.Get:
			isPut[k] = true
		case op.Outcome != checker.Done || isPut[k]:
		case op.Output.Value != "":
			return ""
		case k == key && isAppended:
			lost++
		}
	}
	if lost < 2 { // one such read can have many causes
		return ""
	}
	return "the key did not exist before the append, and no append has created a key in this run. " +
		"Append must treat a missing key as an empty value"
}

// describeReader returns facts about the server that has answered a read wrongly.
func (c *Services) describeReader(r *rules.Result) (facts []string) {
	wrong, events := r.Check.Contradiction, r.Trace.Events()
	if wrong == nil || len(events) < r.Trace.Len() {
		return nil
	}
	read, written := wrong.Operations[0], time.Duration(0)
	for _, op := range wrong.Operations {
		if op.Input.Kind != checker.Get {
			written = max(written, op.Call)
		} else if read.Input.Kind != checker.Get || op.Return > read.Return {
			read = op
		}
	}
	if read.Input.Kind != checker.Get || read.Replica < 0 {
		return nil
	}
	hasAsked, since := false, ""
	for _, e := range events {
		switch {
		case e.At > read.Return:
		case e.Kind == trace.Booted && e.From == read.Replica && e.At > max(written, c.begun):
			since = fmt.Sprintf("restarted at %.6fs", e.At.Seconds())
			if _, ok := c.nodes[e.From].restorations.Load(e.At); ok {
				since = fmt.Sprintf("restarted from a snapshot at %.6fs", e.At.Seconds())
			}
		case e.Kind == trace.Delivered && e.To == read.Replica:
			hasAsked = hasAsked || e.At >= read.Call
			if m := e.Message.Raft; m != nil && m.Kind == raftiface.MessageInstallSnapshot && e.At > written {
				since = fmt.Sprintf("received a snapshot at %.6fs", e.At.Seconds())
			}
		}
	}
	if !hasAsked {
		facts = append(facts, fmt.Sprintf("server %d answered %v from its own state: it received no message from "+
			"another server during this call. Only a leader may answer, after a quorum has confirmed it (§8)",
			read.Replica, read.Input))
	}
	if since != "" {
		facts = append(facts, fmt.Sprintf("server %d %s, after the write began and before it answered %v",
			read.Replica, since, read.Input))
	}
	return facts
}

// explainGroups says which replicas belong to which group.
func (c *Services) explainGroups(*rules.Result) (e rules.Explanation) {
	if c.Groups() > 0 {
		e.Context = []string{c.describeGroups()}
	}
	return e
}
