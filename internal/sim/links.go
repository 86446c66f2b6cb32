package sim

import (
	"fmt"
	"slices"

	"github.com/raftcheck/raftcheck/labrpc"
)

// setConditions is Inject for conditions of the network.
func (s *Sim) setConditions(f fault, c labrpc.Conditions, set func(labrpc.Conditions)) {
	s.Step()
	heals := c == labrpc.Reliable
	if !heals {
		f.duplicates = c.Duplicate > 0
		omitted := s.registerFault(f)
		if omitted {
			return
		}
	}

	s.perform(f, func() {
		if !heals {
			s.CountFault()
		}
		if s.config.Without.Duplicates {
			c.Duplicate = 0
		}
		set(c)
	})
}

// SetNetwork sets the conditions of all links.
func (s *Sim) SetNetwork(c labrpc.Conditions) {
	text := fmt.Sprintf("network: delay %v to %v, loss %.0f%%, duplicates %.0f%%, late %.0f%% by up to %v",
		c.Delay, c.Delay+c.Jitter, 100*c.Loss, 100*c.Duplicate, 100*c.Late, c.LateBy)
	s.setConditions(fault{kind: "network", text: text}, c, s.setAllLinks)
}

// setAllLinks sets the conditions of all links, without counting that as a fault.
func (s *Sim) setAllLinks(c labrpc.Conditions) {
	s.loss.recordNetwork(c)
	s.net.SetConditions(c)
}

// SetLink sets the conditions of the link from one node to another.
func (s *Sim) SetLink(from, to int, c labrpc.Conditions) {
	text := fmt.Sprintf("link %d→%d: loss %.0f%%, delay %v to %v", from, to, 100*c.Loss, c.Delay, c.Delay+c.Jitter)
	if c.Duplicate > 0 {
		text += fmt.Sprintf(", duplicates %.0f%%", 100*c.Duplicate)
	}
	if c.Late > 0 {
		text += fmt.Sprintf(", late %.0f%% by up to %v", 100*c.Late, c.LateBy)
	}
	s.setConditions(fault{kind: "link", nodes: []int{from, to}, text: text}, c, func(c labrpc.Conditions) {
		link := s.net.Link(from, to)
		s.loss.recordLink(link)
		link.SetConditions(c)
	})
}

// CutLink cuts the link from one node to another, in this direction.
func (s *Sim) CutLink(from, to int) {
	s.CountIfBlocked(func() { s.changeLink("cut", from, to, (*labrpc.Link).Cut) })
}

// HealLink undoes CutLink.
func (s *Sim) HealLink(from, to int) { s.changeLink("mend", from, to, (*labrpc.Link).Heal) }

// HoldLink makes messages wait at the end of the link from one node to another.
func (s *Sim) HoldLink(from, to int) {
	s.CountIfBlocked(func() { s.changeLink("hold", from, to, (*labrpc.Link).Hold) })
}

// ReleaseLink undoes HoldLink. The messages that waited arrive now.
func (s *Sim) ReleaseLink(from, to int) { s.changeLink("release", from, to, (*labrpc.Link).Release) }

func (s *Sim) changeLink(kind string, from, to int, change func(*labrpc.Link)) {
	heals := kind == "mend" || kind == "release"
	text := fmt.Sprintf("%s %d→%d", kind, from, to)
	s.InjectOrHeal(heals, kind, []int{from, to}, text, func() { change(s.net.Link(from, to)) })
}

// Disconnect cuts all links of nodes. It restores links that Partition, Star and CutLink have cut
// between the others.
func (s *Sim) Disconnect(nodes ...int) {
	s.Inject("disconnect", nodes, fmt.Sprintf("disconnect %v", nodes), func() { s.setDisconnected(true, nodes) })
}

// Connect undoes Disconnect. It also restores links that Partition, Star and CutLink have cut.
func (s *Sim) Connect(nodes ...int) {
	s.Step()
	s.Note("connect %v", nodes)
	s.setDisconnected(false, nodes)
}

func (s *Sim) setDisconnected(disconnected bool, nodes []int) {
	for _, i := range nodes {
		s.nodes[i].disconnected.Store(disconnected)
	}
	s.setLinks(func(i, j int) (cut bool) { return s.nodes[i].disconnected.Load() || s.nodes[j].disconnected.Load() })
}

// setLinks cuts the links for which the function returns true, and restores the others.
func (s *Sim) setLinks(cut func(from, to int) bool) {
	s.CountIfBlocked(func() {
		for i := range s.nodes {
			for j := range s.nodes {
				if i == j {
					continue
				}
				if cut(i, j) {
					s.net.Link(i, j).Cut()
				} else {
					s.net.Link(i, j).Heal()
				}
			}
		}
	})
}

// connectAll marks all nodes as connected. It does not change links.
func (s *Sim) connectAll() {
	for _, n := range s.nodes {
		n.disconnected.Store(false)
	}
}

// Connected reports whether a node is running and not disconnected.
func (s *Sim) Connected(node int) bool { return s.IsUp(node) && !s.nodes[node].disconnected.Load() }

// AllConnected returns the nodes that are running and not disconnected.
func (s *Sim) AllConnected() (all []int) {
	for i := range s.nodes {
		if s.Connected(i) {
			all = append(all, i)
		}
	}
	return all
}

// Partition cuts all links between nodes that are not in the same group. A node may be in two
// groups. Partition undoes Disconnect and earlier partitions.
func (s *Sim) Partition(groups ...[]int) {
	s.Inject("partition", nil, describePartition(s.Size(), groups...), func() {
		s.connectAll()
		s.setLinks(func(i, j int) (cut bool) {
			hasBoth := func(group []int) bool { return slices.Contains(group, i) && slices.Contains(group, j) }
			return !slices.ContainsFunc(groups, hasBoth)
		})
	})
}

// Separate partitions the absent nodes from the rest and marks them as disconnected, although they still reach each
// other. Separate(nil) heals the network if any node is disconnected.
func (s *Sim) Separate(absent []int) {
	if absent == nil {
		if slices.ContainsFunc(s.nodes, func(n *node) bool { return n.disconnected.Load() }) {
			s.Heal()
		}
		return
	}
	s.Inject("partition", nil, describePartition(s.Size(), absent, s.Others(absent...)), func() {
		for i, n := range s.nodes {
			n.disconnected.Store(slices.Contains(absent, i))
		}
		s.setLinks(func(i, j int) (cut bool) { return slices.Contains(absent, i) != slices.Contains(absent, j) })
	})
}

// Star cuts all links except those between the center and the given nodes. It undoes Disconnect
// and earlier partitions.
func (s *Sim) Star(center int, nodes ...int) {
	s.Inject("star", []int{center}, fmt.Sprintf("star: %d reaches %v", center, nodes), func() {
		s.connectAll()
		s.setLinks(func(i, j int) (cut bool) {
			outbound := i == center && slices.Contains(nodes, j)
			inbound := j == center && slices.Contains(nodes, i)
			return !outbound && !inbound
		})
	})
}

// Heal undoes CutLink, HoldLink, Disconnect and Partition for all nodes.
func (s *Sim) Heal() {
	s.Step()
	s.Note("heal")
	s.healLinks()
}

func (s *Sim) healLinks() {
	s.connectAll()
	for i := range s.nodes {
		for j := range s.nodes {
			s.net.Link(i, j).Heal()
			s.net.Link(i, j).Release()
		}
	}
}
