package remote

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/raftcheck/raftcheck/internal/cluster"
	"github.com/raftcheck/raftcheck/internal/machine"
	"github.com/raftcheck/raftcheck/internal/payload"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/sim"
	"github.com/raftcheck/raftcheck/internal/terminal"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/raftiface"
)

const (
	// stepTimeout is the real time that a step may take. Go's runtime pauses a loop after seconds of processor time.
	stepTimeout = 30 * time.Second
	// wallTimeout is longer, so that the failure names the process.
	wallTimeout = 2 * stepTimeout
	// lateness is how late timers fire, as in the runtime of raftcheck exact.
	lateness = time.Millisecond

	// These limit what a process can make its proxy keep.
	mostRequests = 100_000 // without an answer
	mostHints    = 20
	mostHandlers = 1000
	longestText  = 1000
	longestDump  = 256 << 10
	longestValue = 16 << 20 // in bytes, of a command or a read; scenarios and schedules write less
)

// A proxy stands for a confined process. It is a [sim.Remote].
type proxy struct {
	path  string // of the binary
	seed  uint64
	first frame // the request that starts the code under test

	// These are what the process may use. A client has no disk, and only a Raft applies.
	peers [][]raftiface.Peer
	disk  raftiface.Persister
	apply func(raftiface.ApplyMsg)

	host    sim.Host
	born    time.Time
	started frame         // the answer to first
	ended   chan struct{} // closed when the process has ended

	// Virtual time stands still while the mutex is held.
	mu       sync.Mutex
	process  *machine.Confined // nil before Boot and after the end
	out      []byte            // room for the frames of a step
	steps    int
	printer  printer
	pending  []frame            // of the process; the first one is a save that waits for the next instant
	timer    time.Duration      // of the last step
	cancel   func() bool        // of the step for this timer, or nil
	oneIn    int                // of the last opSetStalls
	asked    int                // number of requests to the process
	waiting  map[int]chan frame // for their answers
	requests int                // of the process, without an answer
	hints    int
}

// exchange lets a process make a step with some frames. It returns the frames of the process up to the first invalid
// one.
func exchange(p *machine.Confined, age time.Duration, frames []byte) (step machine.Step, got []frame) {
	step = p.Step(age, time.Now(), frames, stepTimeout)
	room := mostElements
	for data := step.Sent; len(data) > 0; {
		f, rest, err := cutFrame(data, &room)
		if err == nil && len(got) == mostRequests {
			err = fmt.Errorf("it has sent more than %d frames at once", mostRequests)
		}
		if err != nil {
			step.Exit = cmp.Or(step.Exit, &machine.Exit{Err: err})
			break
		}
		got, data = append(got, f), rest
	}
	return step, got
}

// Boot implements [sim.Remote].
func (p *proxy) Boot(host sim.Host) {
	p.host, p.born, p.ended, p.waiting = host, time.Now(), make(chan struct{}), map[int]chan frame{}
	process, err := machine.StartConfined(p.path, p.seed)
	if err != nil {
		host.Fail(rules.Harness, "cannot start: "+err.Error(), "")
		close(p.ended)
		return
	}
	p.mu.Lock()
	p.process = process
	p.mu.Unlock()
	if p.disk == nil { // The guest delays the operations of a client until its constructor has returned.
		p.tell(p.first)
		return
	}
	p.started, _ = p.ask(p.first)
}

// Kill implements [sim.Remote]. The code under test does not notice it, as in a real crash.
func (p *proxy) Kill() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endLocked()
}

func (p *proxy) endLocked() {
	if p.process == nil {
		return
	}
	p.process.Kill()
	p.process, p.out, p.first, p.pending = nil, nil, frame{}, nil
	p.setTimerLocked(0)
	close(p.ended)
}

// tell gives a frame to the process, unless it has ended.
func (p *proxy) tell(f frame) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stepLocked(f)
}

// ask gives a request to the process, and waits for the answer. ok is false if the process ends before.
func (p *proxy) ask(request frame) (answer frame, ok bool) {
	p.mu.Lock()
	answered, _ := p.askLocked(request)
	p.mu.Unlock()
	return p.await(answered)
}

// askLocked returns the channel for the answer. It also reports whether the process has done nothing but answer.
func (p *proxy) askLocked(request frame) (answered chan frame, isQuiet bool) {
	p.asked++
	request.ID, answered = p.asked, make(chan frame, 1)
	p.waiting[request.ID] = answered
	timer := p.timer
	frames := p.stepLocked(request)
	return answered, frames == 1 && len(answered) == 1 && p.timer == timer
}

func (p *proxy) await(answered chan frame) (answer frame, ok bool) {
	if len(answered) == 0 {
		select {
		case answer = <-answered:
			return answer, true
		case <-p.ended:
			return answer, false
		}
	}
	return <-answered, true
}

// stepLocked lets the process run, and then does what it has asked for, in the same order. It returns the number of
// frames that the process has sent.
func (p *proxy) stepLocked(frames ...frame) int {
	if p.process == nil {
		return 0
	}
	p.out = p.out[:0]
	if oneIn := p.host.StallsOneIn(); oneIn != p.oneIn {
		p.oneIn, p.out = oneIn, appendFrame(p.out, &frame{Op: opSetStalls, Index: oneIn})
	}
	for i := range frames {
		p.out = appendFrame(p.out, &frames[i])
	}
	p.steps++
	step, got := exchange(p.process, time.Since(p.born), p.out)
	p.host.AddWait(step.Took)
	p.printer.add(step.Printed, p.host.Print)
	if err := p.performAllLocked(got); err != nil {
		step.Exit = &machine.Exit{Err: err}
	}
	if step.Exit != nil {
		p.failLocked(*step.Exit, step.Printed)
	} else if step.Timer != p.timer {
		p.setTimerLocked(step.Timer)
	}
	return len(got)
}

// failLocked fails the run for a process that has ended or must end, after some output.
func (p *proxy) failLocked(exit machine.Exit, output []byte) {
	p.printer.add([]byte("\n"), p.host.Print)
	p.host.Fail(describe(exit, output))
	p.endLocked()
}

// performAllLocked performs frames of the process after all earlier ones.
//
// Other goroutines send replies and calls, and apply commands. A save must not overtake them, or a replica that saves
// after its reply would pass. So such a save waits for the next instant, and all later frames wait with it.
func (p *proxy) performAllLocked(frames []frame) error {
	if len(p.pending) > 0 {
		if p.pending = append(p.pending, frames...); len(p.pending) > mostRequests {
			return fmt.Errorf("it has sent more than %d frames at once", mostRequests)
		}
		return nil
	}
	isUnderWay := false
	for i := range frames {
		switch f := &frames[i]; {
		case f.Op == opSave && isUnderWay:
			p.pending = frames[i:]
			p.host.After(0, p.performPending)
			return nil
		case f.Op == opAnswer || f.Op == opCall || f.Op == opApply:
			isUnderWay = true
		}
		if err := p.performLocked(&frames[i]); err != nil {
			return err
		}
	}
	return nil
}

func (p *proxy) performPending() {
	p.mu.Lock()
	defer p.mu.Unlock()
	frames := p.pending
	p.pending = nil
	if err := p.performAllLocked(frames); err != nil {
		p.failLocked(machine.Exit{Err: err}, nil)
	}
}

// setTimerLocked sets the age of the process at which it makes a step by itself. 0 means never.
func (p *proxy) setTimerLocked(age time.Duration) {
	if p.cancel != nil {
		p.cancel()
	}
	if p.timer, p.cancel = age, nil; age != 0 {
		p.cancel = p.host.After(max(0, age-time.Since(p.born))+lateness, func() {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.timer = 0
			p.stepLocked()
		})
	}
}

// describe returns the arguments of [sim.Host.Fail] for a process that has ended after some output.
func describe(exit machine.Exit, output []byte) (property rules.Property, what, dump string) {
	exit.Crash = terminal.Printable(clipTo(longestDump, exit.Crash))
	reason, _, _ := strings.Cut(strings.TrimSpace(exit.Crash), "\n")
	switch {
	case exit.Err != nil:
		return rules.ContractRPC, "does not follow raftcheck's protocol: " + clip(exit.Err.Error()), ""
	case exit.Killed:
		return rules.NoPanic, "was killed by a signal, perhaps because the machine ran out of memory", ""
	case exit.Hung:
		return rules.ContractStuck, fmt.Sprintf("has not become idle within %v of real time", stepTimeout), exit.Crash
	case reason != "":
		return rules.NoPanic, "crashed: " + clip(reason), exit.Crash
	}
	what = fmt.Sprint("exited with status ", exit.Status)
	if output = bytes.TrimSpace(output); len(output) > 0 {
		what += ", after it printed: " + clip(string(output[bytes.LastIndexByte(output, '\n')+1:]))
	}
	return rules.NoPanic, what, ""
}

// clip returns the beginning of a text of a process, without control characters.
func clip(text string) string { return terminal.Printable(clipTo(longestText, text)) }

func clipTo(size int, text string) string {
	if len(text) > size {
		return strings.ToValidUTF8(text[:size], "") + "…"
	}
	return text
}

// performLocked does what a frame of the process asks for. It returns an error if the process may not send the frame.
func (p *proxy) performLocked(f *frame) error {
	for _, hint := range f.Hints {
		if p.hints++; p.hints <= mostHints {
			labrpc.Hint(clip(hint))
		}
	}
	m := &f.Message
	m.Text, m.Unread, m.Guesses = clip(m.Text), clip(m.Unread), m.Guesses[:min(len(m.Guesses), mostHints)]
	for i := range m.Guesses {
		m.Guesses[i] = clip(m.Guesses[i])
	}
	hasPeer := 0 <= f.Group && f.Group < len(p.peers) && 0 <= f.Index && f.Index < len(p.peers[f.Group])
	switch {
	case f.Op == opAnswer && p.waiting[f.ID] != nil && len(f.Calls)+len(f.Datagrams) <= mostHandlers:
		p.waiting[f.ID] <- *f
		delete(p.waiting, f.ID)
	case f.Op == opSave && p.disk != nil:
		p.disk.Save(f.Data, f.Snapshot)
	case f.Op == opSend && hasPeer:
		p.peers[f.Group][f.Index].Send(clip(f.Method), m)
	case f.Op == opCall && hasPeer:
		return p.answerLocked(f.ID, func() (answer frame) {
			answer.OK = p.peers[f.Group][f.Index].Call(clip(f.Method), m, &answer.Message)
			answer.Message = payload.Encoded{Data: answer.Message.Data}
			return answer
		})
	case f.Op == opApply && p.apply != nil:
		return p.answerLocked(f.ID, func() frame { p.apply(applyMsgOf(f)); return frame{} })
	case f.Op == opStall:
		f.Place.Line, f.Place.Function = clip(f.Place.Line), clip(f.Place.Function)
		return p.answerLocked(f.ID, func() frame { p.host.Stall(f.Place); return frame{} })
	default:
		return fmt.Errorf("it may not send a frame of kind %d with the ID %d, the group %d and the index %d",
			f.Op, f.ID, f.Group, f.Index)
	}
	return nil
}

// answerLocked answers a request on another goroutine.
func (p *proxy) answerLocked(id int, perform func() frame) error {
	if p.requests++; p.requests > mostRequests {
		return fmt.Errorf("it waits for more than %d calls at once", mostRequests)
	}
	go func() {
		answer := perform()
		answer.Op, answer.ID = opAnswer, id
		p.mu.Lock()
		defer p.mu.Unlock()
		p.requests--
		p.stepLocked(answer)
	}()
	return nil
}

func applyMsgOf(f *frame) raftiface.ApplyMsg {
	m, command := f.Applied, cluster.Command{}
	switch {
	case len(f.Data) > longestValue:
		m.Command = cluster.Foreign(fmt.Sprintf("(a command of %d bytes)", len(f.Data)))
	case command.UnmarshalBinary(f.Data) == nil:
		m.Command = command
	default:
		m.Command = cluster.Foreign(clip(f.Text))
	}
	return m
}
