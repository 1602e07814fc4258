package clusterop

// This file has what a node reports about its links, and about its fitness to lead.

// Link is the connection from the reporting node to another one.
type Link struct {
	To string `codec:"to"`
	// Error says why the other node is not reached. It is "" while the link works.
	Error string `codec:"error,omitempty"`
	// Refused says that the other node's host answers, and that no member of the cluster listens there.
	Refused bool `codec:"refused,omitempty"`
	// RoundTrip is the median of the last seconds, and Floor the shortest one of the last minutes, in µs. Both are 0 if they are not known.
	RoundTrip int64 `codec:"round_trip,omitempty"`
	Floor     int64 `codec:"floor,omitempty"`
	// Out counts the packets of the last seconds to the other node, and Back those from it.
	Out  Packets `codec:"out,omitempty"`
	Back Packets `codec:"back,omitempty"`
	// Probation is how long the other node gets no leadership from this one because it keeps failing, in ms.
	Probation int64 `codec:"probation,omitempty"`
}

// Broken reports whether the other node is not reached.
func (l Link) Broken() bool { return l.Error != "" }

// Notable reports whether the diagnosis needs the link.
func (l Link) Notable() bool { return l.Broken() || l.Out.Lossy() || l.Back.Lossy() || l.Probation > 0 }

// Packets counts one direction of a link. It is zero if the system does not tell.
type Packets struct {
	Sent int64 `codec:"sent,omitempty"`
	Lost int64 `codec:"lost,omitempty"`
}

const (
	// A link is lossy from lossyShare on. Congestion alone loses less.
	lossyShare = 0.03
	// lossyPackets must be lost at least. Fewer may be chance.
	lossyPackets = 10
)

// Loss returns the share of lost packets, from 0 to 1.
func (p Packets) Loss() float64 { return min(float64(p.Lost)/float64(max(p.Sent, 1)), 1) }

// Lossy reports whether the loss needs attention.
func (p Packets) Lossy() bool { return p.Lost >= lossyPackets && p.Loss() >= lossyShare }

// LinkTo returns the link to a node. A status leaves out links that work, unless all were asked for.
func (s NodeStatus) LinkTo(node string) Link {
	for _, l := range s.Links {
		if l.To == node {
			return l
		}
	}
	return Link{To: node}
}

// RelayTo returns a node that has answered, and reports no broken link to another one.
func RelayTo(node string, answers []NodeStatus) (relay string, found bool) {
	for _, s := range answers {
		if len(s.Replicas) > 0 && !s.LinkTo(node).Broken() { // a node without the meta group is down, or starts
			return s.Node, true
		}
	}
	return "", false
}

// Fault is why a node is less fit to lead than others.
type Fault string

// The faults. They are labels of metrics too.
const (
	BlockedPort Fault = "port"     // other nodes cannot reach a port for clients
	SlowDisk    Fault = "disk"     // its syncs take far longer than those of other nodes
	PacketLoss  Fault = "loss"     // its links lose packets
	NarrowLink  Fault = "narrow"   // its links are full, and another node's could carry far more
	Delay       Fault = "delay"    // its round trips have grown
	Distance    Fault = "distance" // its round trips have always been long
)

// Faults returns all faults, the worst first.
func Faults() []Fault { return []Fault{BlockedPort, SlowDisk, PacketLoss, NarrowLink, Delay, Distance} }

// Fitness says how well a node could lead. The zero value is a sound node with the default priority.
type Fitness struct {
	Fault  Fault  `codec:"fault,omitempty"`
	Reason string `codec:"reason,omitempty"` // the fault with its figures, such as "its links lose 5% of the packets"
	// Recovering says that the fault is gone, and that the node waits before it leads again.
	Recovering     bool `codec:"recovering,omitempty"`
	PriorityOffset int  `codec:"priority_offset,omitempty"` // from DefaultPriority
	// Spreads says that the node has been short of processors, and lets the other nodes of its copysets lead too.
	Spreads bool `codec:"spreads,omitempty"`
}

// Priority returns the node's replica-priority: lower wins, and a node with 0 leads only while no other can.
func (f Fitness) Priority() int { return DefaultPriority + f.PriorityOffset }

// Has reports whether the node has a fault now.
func (f Fitness) Has(fault Fault) bool { return f.Fault == fault && !f.Recovering }
