package reads

import (
	"errors"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/group"
)

// Read answers o at its read level. See op.Request for noTouch and the bound.
func (r *Replica) Read(o op.Read, noTouch bool, level op.Level, bound uint64, reply op.Replier) {
	caughtUp := r.NoteReader()
	postponed := caughtUp != nil && !ShowsLatest(level) && r.waiting.Start(func() {
		<-caughtUp
		r.readNow(o, noTouch, level, bound, reply)
	})
	if !postponed {
		r.readNow(o, noTouch, level, bound, reply)
	}
}

func (r *Replica) readNow(o op.Read, noTouch bool, level op.Level, bound uint64, reply op.Replier) {
	switch level {
	case op.Bounded:
		r.group.Raft.Within(time.Duration(bound)*time.Millisecond, func(fresh bool) {
			if fresh {
				r.readFinished(o, noTouch, raftfsm.MaybeAcknowledged, reply)
			} else {
				reply.Reply(op.Fail(r.behindError("cannot show how old it is")))
			}
		})
	case op.Fresh:
		if !r.ReadFresh(o, noTouch, reply) {
			r.Read(o, noTouch, op.Linearizable, 0, reply)
		}
	case op.Fallback:
		if r.canAnswer(0) {
			r.Fallbacks.Add(1)
		}
		r.Read(o, noTouch, op.Local, 0, reply)
	case op.Linearizable:
		if !r.group.Raft.Leads() {
			reply.Reply(op.Fail(r.group.NotLeaderError()))
			return
		}
		if r.group.FSM.Reads().Hides(o) { // Finish and the read index then share their round trip
			r.group.Batcher.Hurry()
		}
		r.group.Raft.ReadIndex(func(_ uint64, err error) {
			if err != nil {
				reply.Reply(op.Fail(r.readIndexError(err)))
			} else {
				r.readFinished(o, noTouch, raftfsm.AllPrepared, reply)
			}
		})
	default: // Local has no bound, nor has Session before the client has seen anything
		switch {
		case r.canAnswer(bound):
			if waits, ok := o.(op.Awaiter); ok && waits.Patience() > 0 {
				r.await(waits, reply)
			} else {
				r.readFinished(o, noTouch, awaitedAt(bound), reply)
			}
		case bound == 0:
			reply.Reply(op.Fail(r.behindError("has started and is catching up")))
		default:
			r.notReached(o, noTouch, bound, reply)
		}
	}
}

// ShowsLatest reports whether a read at a level must show all acknowledged writes.
func ShowsLatest(level op.Level) bool { return level == op.Linearizable || level == op.Fresh }

// canAnswer reports whether a read at level Local or Session can be answered at once. bound is the
// index that it must show, or 0.
func (r *Replica) canAnswer(bound uint64) bool {
	if bound == 0 {
		return r.group.Raft.CaughtUp() && !r.freshness.awaitsTime()
	}
	return r.group.FSM.Applied() >= bound
}

// awaitedAt returns for which transactions a read at level Local or Session waits.
func awaitedAt(bound uint64) raftfsm.Awaited {
	if bound == 0 {
		return raftfsm.AcknowledgedHere
	}
	return raftfsm.MaybeAcknowledged
}

// clockFor returns the time for a read below level Fresh. A scan of the latest state reads its pages at level Session, and must not lose
// keys to a clock that is ahead.
func (r *Replica) clockFor(o op.Read) int64 {
	if o.Code() == op.CodeScan || o.Code() == op.CodeScanDatabase0 {
		return r.freshness.leaderClock(r.group.Clock())
	}
	return r.group.Clock()
}

// notReached answers a read whose bound is beyond this replica's state. A follower tells the reader
// to ask the leader: that is faster than to wait for the leader's next message. A leader first asks
// a majority whether it still leads. If it does, nobody can have seen more than its state shows.
// Then the bound comes from another log, for example from before a restore.
func (r *Replica) notReached(o op.Read, noTouch bool, bound uint64, reply op.Replier) {
	if !r.group.Raft.Leads() {
		reply.Reply(op.Fail(r.behindError("has not reached index %d", bound)))
		return
	}
	r.group.Raft.ReadIndex(func(_ uint64, err error) {
		applied := r.group.FSM.Applied()
		switch {
		case err != nil:
			reply.Reply(op.Fail(r.readIndexError(err)))
		case applied < bound:
			// The read is unavailable if a split has moved its slot. Then bound is an index of the new group.
			r.readFinished(o, noTouch, raftfsm.AcknowledgedHere, group.ReplyFunc(func(res op.Result) {
				if !res.Err.Is(op.ErrUnavailable) {
					res = op.Fail(op.BeyondLog(r.group.ID, bound, applied))
				}
				reply.Reply(res)
			}))
		default:
			r.readFinished(o, noTouch, raftfsm.MaybeAcknowledged, reply)
		}
	})
}

// behindError returns the error for a read that should go to the leader, because this replica is not far
// enough.
func (r *Replica) behindError(format string, args ...any) *op.Error {
	if err := r.group.Majorities.Refusal(r.group.ID); err != nil {
		return err
	}
	why := fmt.Sprintf(format, args...)
	leader := r.group.ServingLeader()
	if leader == "" || leader == r.group.Self {
		return op.Unavailable("this node's replica of group %d %s", r.group.ID, why)
	}
	return r.group.WrongNodeError(leader, "this node's replica of the key's group "+why)
}

// readIndexError is the outcome of a read that got no read index.
func (r *Replica) readIndexError(err error) *op.Error {
	if errors.Is(err, consensus.ErrNotLeader) {
		return r.group.NotLeaderError()
	}
	return op.Unavailable("%v", err)
}
