package sim

import (
	"sync"
	"time"

	"github.com/raftcheck/raftcheck/labrpc"
)

// messageLoss is the state that a [Deadline] needs to turn the network's random faults off and on again. See
// backtracking.go for the reason.
type messageLoss struct {
	mu sync.Mutex
	// network has the conditions of the last [Sim.SetNetwork].
	network labrpc.Conditions
	// ownLinks has the links that [Sim.SetLink] has changed since then. It is only kept if network loses messages.
	ownLinks map[*labrpc.Link]bool
	// endedBy is the deadline that has turned those conditions off, or nil while they are in effect.
	endedBy *Deadline
	// endedAt is when endMessageLoss was last called, or 0.
	endedAt time.Duration
}

func (l *messageLoss) recordNetwork(c labrpc.Conditions) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.network = c
	l.ownLinks = map[*labrpc.Link]bool{}
	l.endedBy = nil
}

func (l *messageLoss) recordLink(link *labrpc.Link) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.network.Loss > 0 {
		l.ownLinks[link] = true
	}
}

func (l *messageLoss) state() (isOn bool, endedAt time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.network.Loss > 0 && l.endedBy == nil, l.endedAt
}

// endMessageLoss makes the links between the nodes reliable on behalf of a deadline.
func (s *Sim) endMessageLoss(d *Deadline) {
	s.Note("network: no more random faults between the replicas, to let the cluster recover")

	s.loss.mu.Lock()
	defer s.loss.mu.Unlock()
	s.loss.endedBy = d
	s.loss.endedAt = s.Now()
	s.setDefaultLinksLocked(labrpc.Reliable)
}

// ResumeMessageLoss turns the network's random faults on again if this deadline has turned them off, and reports
// whether it did. It does nothing if the scenario has set other network conditions in the meantime.
func (d *Deadline) ResumeMessageLoss() bool {
	s := d.sim
	s.loss.mu.Lock()
	isResumed := s.loss.endedBy == d
	if isResumed {
		s.loss.endedBy = nil
		s.setDefaultLinksLocked(s.loss.network)
	}
	s.loss.mu.Unlock()

	if isResumed {
		s.Note("network: the cluster has recovered, so the random faults resume")
	}
	return isResumed
}

// setDefaultLinksLocked sets the conditions of the links between the nodes, except those configured by [Sim.SetLink].
// The caller holds s.loss.mu.
func (s *Sim) setDefaultLinksLocked(c labrpc.Conditions) {
	for from := range s.nodes {
		for to := range s.nodes {
			if link := s.net.Link(from, to); !s.loss.ownLinks[link] {
				link.SetConditions(c)
			}
		}
	}
}
