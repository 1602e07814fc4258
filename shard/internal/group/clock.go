package group

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// LogTime returns the log time for a new entry, from the cluster time. A leader before this one may have been ahead of it. Then
// the group's time continues from there at half speed, until this node's clock has caught up. If it stood still, the locks of
// dead holders would last until then.
func (g *Group) LogTime() int64 {
	g.TimeSource.Settle(g.Context)
	reached, scales := g.FSM.Clock()
	if !g.TimeSource.Settled() { // the replica is closing
		return reached
	}
	clock := g.Clock()
	now := clock + scales.LogOffset
	if from := g.ahead.Load(); from != nil {
		now = max(now, from.time+(clock-from.clock)/2)
	}
	if reached > now {
		g.ahead.Store(&moment{clock, reached})
	}
	return max(now, reached)
}

// moment is when a node's clock showed one time, and the time of a group was another one.
type moment struct{ clock, time int64 }

// LogOffset returns by how many ms the log time is ahead of the group time.
func (g *Group) LogOffset() int64 {
	_, clock := g.FSM.Clock()
	return clock.LogOffset
}

// Now returns the group time of a new entry.
func (g *Group) Now() int64 {
	stamp := g.LogTime() // first, so that a set-back meanwhile cannot make the result too late
	return stamp - g.LogOffset()
}

// DueTime returns the due time of a write in log time, or 0.
func (g *Group) DueTime(o op.Op) int64 {
	due := txnop.DueOf(o)
	if due == 0 {
		return 0
	}
	return due + g.LogOffset()
}

// LacksWallOffset reports whether the replica has another offset than the cluster map.
func (g *Group) LacksWallOffset() bool {
	_, clock := g.FSM.Clock()
	return clock.WallOffset != g.Map().WallOffset
}
