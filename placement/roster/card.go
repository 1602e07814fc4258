// Package roster tells each node who leads the groups, and where the nodes serve Redis clients.
//
// A node sends its [Card] to all others when that changes, and gets theirs in reply. So a quiet cluster sends nothing, and no client's
// question causes a call. Cards only guide requests: safety never depends on them. See docs/decisions/0107-cluster-port.md.
package roster

import (
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement/portrange"
)

// Card is what a node says about itself.
type Card struct {
	// Start is random for each process, and Number grows with its cards.
	Start  uint64 `codec:"start"`
	Number uint64 `codec:"number"`

	Member  Member    `codec:"member"`
	Leads   []Claim   `codec:"leads,omitempty"`
	Listens bool      `codec:"listens,omitempty"` // it wants Figures
	Figures []Figures `codec:"figures,omitempty"` // of the groups that it leads, if the receiver listens
	Links   *Links    `codec:"links,omitempty"`   // nil from a node of release 1.5
}

// saysTheSame compares all that a view depends on.
func (c *Card) saysTheSame(other *Card) bool {
	return c.Member.equal(other.Member) && slices.Equal(c.Leads, other.Leads) && c.Links.equal(other.Links)
}

// Member is a node as Redis clients find it.
type Member struct {
	Redis        string `codec:"redis,omitempty"`         // host:port, or ""
	RedisCluster string `codec:"redis_cluster,omitempty"` // the same, of its cluster port
	Ready        bool   `codec:"ready,omitempty"`         // it is neither starting nor stopping

	Fitness clusterop.Fitness `codec:"fitness,omitempty"`

	Ports portrange.Table `codec:"ports,omitempty"` // of the range that begins at RedisCluster

	Reach `codec:"-"`
}

// Reach says who reaches a node. A roster concludes it from all cards.
type Reach struct {
	Down    bool              // this node does not reach it
	Running bool              // this node reaches it, or another one does
	CutOff  bool              // its link to or from a leader is broken, so it cannot serve all keys
	Blocked [portKinds]string // by Port: why other nodes no longer reach it, or ""
}

func (m Member) equal(other Member) bool {
	sameAddresses := m.Redis == other.Redis && m.RedisCluster == other.RedisCluster && slices.Equal(m.Ports, other.Ports)
	return sameAddresses && m.Ready == other.Ready && m.Fitness == other.Fitness && m.Reach == other.Reach
}

// Claim says that a node leads a group.
type Claim struct {
	Group uint64 `codec:"group"`
	Term  uint64 `codec:"term"`
	Node  string `codec:"node"`
}

// Figures are a leader's statistics of its group.
type Figures struct {
	Progress Progress `codec:"progress"`

	Applied       uint64                     `codec:"applied"`          // the index that the counts show
	Locked        bool                       `codec:"locked,omitempty"` // they may lack a prepared transaction
	Keys          int64                      `codec:"keys"`
	Expiring      int64                      `codec:"expiring"`
	Databases     *clusterop.DatabaseCounts  `codec:"databases,omitempty"`      // see clusterop.ReplicaStatus
	HighDatabases *[]clusterop.DatabaseCount `codec:"high_databases,omitempty"` // see clusterop.ReplicaStatus
}

// Progress says how much of a group's log its replicas have stored.
type Progress struct {
	Group     uint64     `codec:"group"`
	Commit    uint64     `codec:"commit"`
	Positions []Position `codec:"positions"` // with the leader's own
}

// Position is how far a replica is.
type Position struct {
	Node  string        `codec:"node"`
	Index uint64        `codec:"index"` // its last committed entry; 0 if it has acknowledged nothing to this leader
	Lag   time.Duration `codec:"lag"`   // how long the leader has been waiting for its next acknowledgement
	// Behind says that it lacks too many bytes to help with a commit soon.
	Behind bool `codec:"behind,omitempty"`
}

// PositionOf returns the zero position for a node without a replica.
func (p Progress) PositionOf(node string) (at Position, member bool) {
	i := slices.IndexFunc(p.Positions, func(at Position) bool { return at.Node == node })
	if i < 0 {
		return Position{}, false
	}
	return p.Positions[i], true
}
