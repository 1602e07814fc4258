package shard

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// A leader gives its group the offsets of the cluster map. If the group's time is ahead of cluster time, the leader first has the log offset
// raised by as much, and then sets the group back. See docs/decisions/0108-cluster-time.md.

// setBackDelay is how long a group must be ahead. It includes a comparison of the clocks, in case this node's cluster time is behind.
const setBackDelay = 6 * time.Second

// clockWatch is the state of [group.adjustClock].
type clockWatch struct {
	aheadSince time.Time   // zero unless this leader finds the group ahead; maintenance owns it
	proposing  atomic.Bool // an op.SetClock has no outcome yet
	raising    atomic.Bool // the meta group is being asked for a higher log offset
}

func (g *group) logOffset() int64 {
	_, clock := g.fsm.Clock()
	return clock.LogOffset
}

// now returns the group time of a new entry.
func (g *group) now() int64 {
	stamp := g.stamp() // first, so that a set-back meanwhile cannot make the result too late
	return stamp - g.logOffset()
}

// dueOf returns the due time of a write in log time, or 0.
func (g *group) dueOf(o op.Op) int64 {
	due := op.DueOf(o)
	if due == 0 {
		return 0
	}
	return due + g.logOffset()
}

// lacksWallOffset reports whether the replica has another offset than the cluster map.
func (g *group) lacksWallOffset() bool {
	_, clock := g.fsm.Clock()
	return clock.WallOffset != g.current().WallOffset
}

// adjustClock runs at each beat of the leader.
func (g *group) adjustClock() {
	m := g.current()
	if m.FeatureLevel < op.ClusterTime || g.clockWatch.proposing.Load() {
		return
	}
	o := op.SetClock{Epoch: m.Epoch, WallOffset: m.WallOffset, LogOffset: m.LogOffset}
	offset := g.logOffset()
	excess := g.lastingExcess()
	switch {
	case excess == 0 && !g.clockWatch.aheadSince.IsZero(): // it would use up a raised offset without its set-back
	case offset < m.LogOffset:
		o.SetBack = min(excess, m.LogOffset-offset)
		g.setClock(o)
	case g.lacksWallOffset():
		g.setClock(o)
	case excess > 0:
		g.background.StartUnlessRunning(&g.clockWatch.raising, func() { g.raiseLogOffset(offset + excess) })
	}
}

func (g *group) raiseLogOffset(offset int64) {
	ctx, cancel := context.WithTimeout(g.ctx, consensus.WriteTimeout)
	defer cancel()
	result := g.changeMap(ctx, meta.Command{LogOffset: offset})
	if err := result.Err(); err != nil {
		g.log.Debug("the group's time cannot be set back now", "err", err)
	}
}

func (g *group) setClock(o op.SetClock) {
	g.clockWatch.proposing.Store(true)
	g.propose(o, commandOf(o), replyFunc(func(res op.Result) {
		g.clockWatch.proposing.Store(false)
		if o.SetBack > 0 && res.Err == nil && !res.Unmet {
			ahead := (time.Duration(o.SetBack) * time.Millisecond).Round(time.Second)
			g.log.Info("the group's time is set back; keys and locks keep their remaining time", "reason", "it was "+ahead.String()+" ahead")
		}
	}))
}

// lastingExcess returns how many ms the group is ahead, if that has lasted for setBackDelay. Otherwise it returns 0.
func (g *group) lastingExcess() int64 {
	w := &g.clockWatch
	excess := timeshift.Excess(g.now(), g.clock())
	switch {
	case excess == 0 || !g.time.Status().Agreed:
		w.aheadSince = time.Time{}
	case w.aheadSince.IsZero():
		w.aheadSince = time.Now()
	case time.Since(w.aheadSince) >= setBackDelay:
		return excess
	}
	return 0
}
