package shard

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// A leader gives its group the offsets of the cluster map. If the group's time is ahead of cluster time, the leader first has the log offset
// raised by as much, and then sets the group back. See docs/decisions/0108-cluster-time.md.

// setBackDelay is how long a group must be ahead. It includes a comparison of the clocks, in case this node's cluster time is behind.
const setBackDelay = 6 * time.Second

// clockWatch keeps a group's time in line with the cluster map.
type clockWatch struct {
	group      *group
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
func (w *clockWatch) adjustClock() {
	m := w.group.current()
	if !compat.At(m.FeatureLevel).ClusterTime || w.proposing.Load() {
		return
	}
	o := op.SetClock{Epoch: m.Epoch, WallOffset: m.WallOffset, LogOffset: m.LogOffset}
	offset := w.group.logOffset()
	excess := w.lastingExcess()
	switch {
	case excess == 0 && !w.aheadSince.IsZero(): // it would use up a raised offset without its set-back
	case offset < m.LogOffset:
		o.SetBack = min(excess, m.LogOffset-offset)
		w.setClock(o)
	case w.group.lacksWallOffset():
		w.setClock(o)
	case excess > 0:
		w.group.background.StartUnlessRunning(&w.raising, func() { w.raiseLogOffset(offset + excess) })
	}
}

func (w *clockWatch) raiseLogOffset(offset int64) {
	ctx, cancel := context.WithTimeout(w.group.ctx, consensus.WriteTimeout)
	defer cancel()
	result := w.group.meta.changeRepeatedly(ctx, meta.Command{LogOffset: offset})
	if err := result.Err(); err != nil {
		w.group.log.Debug("the group's time cannot be set back now", "err", err)
	}
}

func (w *clockWatch) setClock(o op.SetClock) {
	w.proposing.Store(true)
	w.group.propose(o, commandOf(o), replyFunc(func(res op.Result) {
		w.proposing.Store(false)
		if o.SetBack > 0 && res.Err == nil && !res.Unmet {
			ahead := (time.Duration(o.SetBack) * time.Millisecond).Round(time.Second)
			w.group.log.Info("the group's time is set back; keys and locks keep their remaining time", "reason", "it was "+ahead.String()+" ahead")
		}
	}))
}

// lastingExcess returns how many ms the group is ahead, if that has lasted for setBackDelay. Otherwise it returns 0.
func (w *clockWatch) lastingExcess() int64 {
	excess := timeshift.Excess(w.group.now(), w.group.clock())
	switch {
	case excess == 0 || !w.group.time.Status().Agreed:
		w.aheadSince = time.Time{}
	case w.aheadSince.IsZero():
		w.aheadSince = time.Now()
	case time.Since(w.aheadSince) >= setBackDelay:
		return excess
	}
	return 0
}
