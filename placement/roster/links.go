package roster

import (
	"slices"
	"time"
)

// A card also says whom its node reaches. So each node knows whether a failure is that of another node, or of a link.

// Links is what a node sees of the others. Its size grows with the number of nodes at most.
type Links struct {
	// Reached and Unreached are ascending. Neither has a node that this one has had no time to reach.
	Reached   []string `codec:"reached,omitempty"`
	Unreached []string `codec:"unreached,omitempty"`
	Probes    []Probe  `codec:"probes,omitempty"`
}

func (l *Links) equal(other *Links) bool {
	if l == nil || other == nil {
		return l == other
	}
	return slices.Equal(l.Reached, other.Reached) && slices.Equal(l.Unreached, other.Unreached) && slices.Equal(l.Probes, other.Probes)
}

// Port is one kind of port for clients.
type Port uint8

// The ports that nodes probe.
const (
	RedisPort Port = iota
	ClusterPort
	NativePort
	portKinds
)

// String returns the port's name for people.
func (p Port) String() string { return [...]string{"Redis port", "cluster port", "native port"}[p] }

// Probe is the state of another node's port, which the card's node has reached before.
type Probe struct {
	Node  string `codec:"node"`
	Port  Port   `codec:"port"`
	Error string `codec:"error,omitempty"` // why it is no longer reached, or ""
}

// Serves reports whether clients may be sent to a port of the node.
func (m Member) Serves(port Port) bool { return !m.Down && !m.CutOff && m.Blocked[port] == "" }

func (r *Roster) ownLinksLocked() *Links {
	begun := r.begun.Load()
	settled := begun != nil && time.Since(*begun) >= startTime
	links := &Links{Probes: r.cfg.Probes()}
	for node, p := range r.peers {
		switch {
		case p.isUp():
			links.Reached = append(links.Reached, node)
		case p.card != nil || settled && p.failed:
			links.Unreached = append(links.Unreached, node)
		}
	}
	slices.Sort(links.Reached)
	slices.Sort(links.Unreached)
	return links
}

// reportsLocked returns the links of this node, and of those that it reaches.
func (r *Roster) reportsLocked() map[string]*Links {
	reports := map[string]*Links{r.cfg.Self: r.own.Links}
	for node, p := range r.peers {
		if p.isUp() && p.card.Links != nil {
			reports[node] = p.card.Links
		}
	}
	return reports
}

// markCuts sets Member.Running and Member.CutOff.
func (v *View) markCuts(self string, reports map[string]*Links) {
	lacks := func(from, to string) bool {
		return reports[from] != nil && slices.Contains(reports[from].Unreached, to)
	}
	for node, m := range v.Members {
		m.Running = !m.Down
		for other, links := range reports {
			m.Running = m.Running || other != self && slices.Contains(links.Reached, node)
		}
		v.Members[node] = m
	}
	leaders := map[string]bool{}
	for _, leader := range v.Leaders {
		if v.MayStillLead(leader) {
			leaders[leader.Node] = true
		}
	}
	for node, m := range v.Members {
		for leader := range leaders {
			m.CutOff = m.CutOff || lacks(leader, node) || lacks(node, leader)
		}
		v.Members[node] = m
	}
}

// MayStillLead reports whether a group's last known leader leads, or runs behind a broken link.
func (v *View) MayStillLead(leader Leader) bool {
	m := v.Members[leader.Node]
	return leader.Node != "" && (!leader.Former || m.Down && m.Running)
}

// markBlocked sets Member.Blocked. If no node's port of a kind is reached, then the probes are blocked, and not the clients.
func (v *View) markBlocked(reports map[string]*Links) {
	type target struct {
		node string
		port Port
	}
	balance := map[target]int{} // probes that fail, less those that succeed
	reasons := map[target]string{}
	for _, links := range reports {
		for _, probe := range links.Probes {
			t := target{probe.Node, probe.Port}
			switch {
			case probe.Port >= portKinds:
			case probe.Error == "":
				balance[t]--
			default:
				balance[t]++
				reasons[t] = max(reasons[t], probe.Error)
			}
		}
	}
	var anyReached [portKinds]bool
	for t, failing := range balance {
		anyReached[t.port] = anyReached[t.port] || failing <= 0
	}
	for t, failing := range balance {
		m, known := v.Members[t.node]
		if known && failing > 0 && anyReached[t.port] {
			m.Blocked[t.port] = reasons[t]
			v.Members[t.node] = m
		}
	}
}
