package machine

import (
	"maps"
	"slices"
	"strings"

	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
)

// A limit is a point where the simulation differs from a real machine, such as an unsupported syscall. The cluster
// collects the limits that programs reach, so that a failure which one of them may have caused is not blamed on the
// program.

// Limits returns a sentence about each limit of the simulation that a program has reached.
func (c *Cluster) Limits() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.limits))
}

// SuspectLimits returns the limits that can have made a correct program fail. Before it has worked, they include what a
// runtime has probed, such as IPv6, unless it has fallen back and used the network since.
func (c *Cluster) SuspectLimits(hasWorked bool) (sentences []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for sentence, impact := range c.limits {
		if impact >= protocol.Optional {
			sentences = append(sentences, sentence)
		}
	}
	if !hasWorked {
		for _, m := range c.machines {
			sentences = append(sentences, m.probes...)
		}
	}
	slices.Sort(sentences)
	return slices.Compact(sentences)
}

// DismissOptionalLimits says that the program works without the optional features that it has tried so far.
func (c *Cluster) DismissOptionalLimits() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for sentence, impact := range c.limits {
		if impact == protocol.Optional {
			c.limits[sentence] = protocol.Harmless
		}
	}
}

// recordLimit notes that the program has reached a limit. A known limit keeps its impact, which may have been lowered.
func (in *instance) recordLimit(limit protocol.LimitArgs) {
	if limit.Impact == protocol.Preempted {
		in.wasPreempted = true
	}

	sentence := in.describeLimit(string(limit.Text))
	if limit.Impact == protocol.Probed {
		in.probes = append(in.probes, sentence)
		return
	}
	if _, isKnown := in.cluster.limits[sentence]; !isKnown {
		in.cluster.limits[sentence] = limit.Impact
	}
}

// describeLimit also names the function, if a stack from a supervisor follows the sentence.
func (in *instance) describeLimit(sentence string) string {
	if text, frames, _ := strings.Cut(sentence, "\n\t"); frames != "" {
		sentence = strings.Join(append([]string{text}, placesOf("\t"+frames)...), ". It was in ")
	}
	if in.isClient() {
		return "in the client: " + sentence
	}
	return sentence
}
