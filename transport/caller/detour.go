package caller

import (
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// A client may reach a follower but not the leader. If a node names a leader that is lost, the call asks that node again, with
// op.Request.Relay. The request keeps its number in the session, so it is applied once, whichever way it takes. Later calls to the group
// take the same detour at once, while the leader's pool dials or probes. See docs/decisions/0012-sessions.md.

const (
	// detourTime is how long calls share a detour. Then they ask who leads, since a relayed answer does not tell that.
	detourTime = time.Second
	// silentAttempts is after how many attempts without an answer a call avoids a node that answers probes. A path may drop only long packets.
	silentAttempts = 2
)

// detour is a way to a leader through another node. It never changes.
type detour struct {
	leader node
	via    node
	until  time.Time
}

// needsDetour reports whether the node that has just refused the call should relay it to the node that it has named, which may be nil.
func (a *call) needsDetour(named node) bool {
	if named == nil || named == a.node || a.req.Relay || !a.node.relays() {
		return false
	}
	return named.lost() || a.silent >= silentAttempts && a.walk.isSilent(named)
}

// beginDetour makes the next attempt go through the node of the last one.
func (a *call) beginDetour(leader node) {
	a.detour = &detour{leader: leader, via: a.node, until: time.Now().Add(detourTime)}
	a.walk.named = a.node
	leader.load() // dials in the background
}

// shareDetour lets later calls take the detour that has worked.
func (a *call) shareDetour() {
	if a.onlyLeaderServes() && a.group.detour.Load() == nil {
		a.group.detour.Store(a.detour)
	}
}

// join lets the first attempt take the detour of its group, or ends that detour.
func (a *call) join(d *detour) {
	switch {
	case !d.leader.lost():
		a.group.detour.CompareAndSwap(d, nil)
		a.group.presume(d.leader)
	case a.now.After(d.until):
		a.group.detour.CompareAndSwap(d, nil)
	case a.onlyLeaderServes():
		a.detour = d
		a.walk.named = d.via
		d.leader.load() // dials in the background
	}
}

// dropDetour ends the detour of an attempt that has failed.
func (a *call) dropDetour() {
	if a.detour != nil {
		a.group.detour.CompareAndSwap(a.detour, nil)
		a.detour = nil
	}
}

// onlyLeaderServes reports whether other nodes always refuse the call.
func (a *call) onlyLeaderServes() bool {
	if a.readOnly {
		return a.caller.Served(a.opts.Level) == op.Linearizable
	}
	return !spans(a.req.Op)
}

// hasOtherNodes reports whether the call can be sent elsewhere if a node does not answer.
func (a *call) hasOtherNodes() bool { return len(a.table.nodes) > 1 }
