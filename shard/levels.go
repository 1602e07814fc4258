package shard

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard/consensus"
)

// read answers o at its read level. See op.Request for the bound.
func (g *group) read(o op.Read, level op.Level, bound uint64, reply op.Replier) {
	switch level {
	case op.Bounded:
		g.replica.Within(time.Duration(bound)*time.Millisecond, func(fresh bool) {
			if fresh {
				g.readNow(o, reply)
			} else {
				reply.Reply(op.Fail(g.behind("cannot show how old it is")))
			}
		})
	case op.Fresh:
		if !g.readFresh(o, reply) {
			g.read(o, op.Linearizable, 0, reply)
		}
	case op.Fallback:
		if g.answers(0) {
			g.fallbacks.Add(1)
		}
		g.read(o, op.Local, 0, reply)
	case op.Linearizable:
		if !g.replica.Leads() {
			reply.Reply(op.Fail(g.elsewhere()))
			return
		}
		g.replica.ReadIndex(func(_ uint64, err error) {
			if err != nil {
				reply.Reply(op.Fail(g.unread(err)))
			} else {
				g.readWhole(o, reply)
			}
		})
	default: // Local has no bound, nor has Session before the client has seen anything
		switch {
		case g.answers(bound):
			if waits, ok := o.(op.Awaiter); ok && waits.Patience() > 0 {
				g.await(waits, reply)
			} else {
				g.readNow(o, reply)
			}
		case bound == 0:
			reply.Reply(op.Fail(g.behind("has started and is catching up")))
		default:
			g.notReached(o, bound, reply)
		}
	}
}

// showsLatest reports whether a read at a level must show all acknowledged writes.
func showsLatest(level op.Level) bool { return level == op.Linearizable || level == op.Fresh }

// answers reports whether a read at level Local or Session can be answered at once. bound is the
// index that it must show, or 0.
func (g *group) answers(bound uint64) bool {
	if bound == 0 {
		return g.replica.CaughtUp()
	}
	return g.fsm.Applied() >= bound
}

// readNow answers o from the present state. The values of the answer are in memory that is reused,
// since reply keeps nothing.
func (g *group) readNow(o op.Read, reply op.Replier) {
	lent := g.values.Get().(*[]byte)
	res, memory := g.fsm.ReadInto((*lent)[:0], o, g.clock(), g.hint)
	reply.Reply(res)
	if cap(memory) <= keptMemory {
		*lent = memory
	}
	g.values.Put(lent)
}

// notReached answers a read whose bound is beyond this replica's state. A follower tells the reader
// to ask the leader: that is faster than to wait for the leader's next message. A leader first asks
// a majority whether it still leads. If it does, nobody can have seen more than its state shows.
// Then the bound comes from another log, for example from before a restore.
func (g *group) notReached(o op.Read, bound uint64, reply op.Replier) {
	if !g.replica.Leads() {
		reply.Reply(op.Fail(g.behind("has not reached index %d", bound)))
		return
	}
	g.replica.ReadIndex(func(_ uint64, err error) {
		applied := g.fsm.Applied()
		switch {
		case err != nil:
			reply.Reply(op.Fail(g.unread(err)))
		case applied < bound:
			// The read is unavailable if a split has moved its slot. Then bound is an index of the new group.
			g.readNow(o, replyFunc(func(res op.Result) {
				if !res.Err.Is(op.ErrUnavailable) {
					res = op.Fail(op.BeyondLog(g.id, bound, applied))
				}
				reply.Reply(res)
			}))
		default:
			g.readNow(o, reply)
		}
	})
}

// askIndex asks the leader, on another node, for its read index.
func (g *group) askIndex(ctx context.Context, leader string) (uint64, error) {
	if leader == "" {
		return 0, op.Unavailable("%s", g.health.Trouble(g.id))
	}
	latest, _, err := g.peers.latest(ctx, leader, newQuestion(g.id, g), nil)
	return latest.Index, asError(err)
}

// askLeases asks another node for leases of groups that it leads.
func (rd *reader) askLeases(ctx context.Context, leader string, claims []consensus.Claim) []uint64 {
	indexes, now := rd.peers.lease(ctx, leader, claims)
	for i := range indexes {
		if g := rd.replicas.group(claims[i].Group); g != nil {
			g.leaderAhead.Store(now - rd.clock())
		}
	}
	return indexes
}

// leaderClock returns the leader's time when the clock of this node shows now, as of the last lease. With the
// clock of this node, a record that was just written could seem to have expired.
func (g *group) leaderClock(now int64) int64 {
	ahead := g.leaderAhead.Load()
	if ahead != 0 && g.replica.Leads() {
		ahead = 0
	}
	return now + ahead
}
