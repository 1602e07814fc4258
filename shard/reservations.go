package shard

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/reserve"
)

// How a group's leader grants reservations, and how writes pass them. See package reserve, and docs/decisions/0089-executor.md.

// preparedLease is how long writes queue behind a prepared transaction. Later ones are refused for its locks, and try again.
const preparedLease = 250 * time.Millisecond

// reservationCall asks a leader for keys. Without keys, it ends the reservation.
type reservationCall struct {
	Group uint64        `codec:"group"`
	ID    uint64        `codec:"id"`
	Keys  []reserve.Key `codec:"keys,omitempty"`
	Wait  time.Duration `codec:"wait,omitempty"`
	Lease time.Duration `codec:"lease,omitempty"`
}

// reservationAnswer has an Index if the keys were granted.
type reservationAnswer struct {
	Index  uint64 `codec:"index,omitempty"` // shows all earlier writes of the keys
	Waited bool   `codec:"waited,omitempty"`
	Now    int64  `codec:"now,omitempty"`
	Leader string `codec:"leader,omitempty"` // if it is another node
}

// reserve serves a reservationCall of a node, perhaps this one.
func (g *group) reserve(ctx context.Context, from string, c reservationCall) reservationAnswer {
	switch {
	case g == nil:
		return reservationAnswer{}
	case len(c.Keys) == 0:
		g.reservations.Release(c.ID)
		return reservationAnswer{}
	case !g.replica.Leads():
		return reservationAnswer{Leader: g.replica.Leader()}
	}
	g.resolve()
	granted := make(chan struct{})
	waited, ok := g.reservations.Reserve(c.ID, c.Keys, c.Lease, func() { g.batcher.AfterQueued(func() { close(granted) }) })
	if !ok {
		return reservationAnswer{}
	}
	ctx, cancel := context.WithTimeout(ctx, min(c.Wait, consensus.WriteTimeout))
	defer cancel()
	select {
	case <-granted:
		if from != g.self {
			g.replica.Announce(from)
		}
		return reservationAnswer{Index: g.fsm.Applied(), Waited: waited, Now: g.clock()}
	case <-ctx.Done():
	case <-g.ctx.Done():
	}
	g.reservations.Release(c.ID)
	return reservationAnswer{Waited: true}
}

// proposeInOrder proposes a write once it is the first at its keys.
func (g *group) proposeInOrder(req op.Request, reply op.Replier) {
	id, passes := uint64(0), g.reservations.Empty()
	switch o := req.Op.(type) {
	case op.Txn:
		if len(o.Else) > 0 || slices.ContainsFunc(o.Then, func(part op.Op) bool { return !op.Has(part, op.ReadOnly) }) {
			id = op.ReservationOf(o.Compares)
		} else {
			passes = true
		}
	case op.Prepare:
		defer g.flusher.Arrived()
		id = op.ReservationOf(o.Compares)
	case op.Decide:
		id = op.ReservationOf(o.Compares)
	case op.Finish:
		defer g.reservations.Release(o.Attempt.Number)
	}
	switch {
	case id != 0:
		g.proposeReserved(id, req, reply)
	case passes, op.SpecOf(req.Op.Code()).Class == op.ClassPart: // a part must not wait: it holds locks elsewhere
		g.propose(req.Op, req.Raw, reply)
	default:
		g.queueWrite(req, reply)
	}
}

// proposeReserved proposes a transaction that an executor has computed, or a part of one. If others have its keys, it would be outdated
// after them. So it is refused, unless an earlier try may have been applied: only the log can answer that.
func (g *group) proposeReserved(id uint64, req op.Request, reply op.Replier) {
	keys := hashKeys(g.hash.Keys(req.Op))
	due := op.DueOf(req.Op)
	switch admitted := g.reservations.Admits(id, keys); {
	case admitted && req.Op.Code() == op.CodePrepare:
		g.reservations.Extend(id, keys, g.until(due)+preparedLease) // until its Finish, which has the same number
		g.propose(req.Op, req.Raw, replyFunc(func(res op.Result) {
			if res.Err != nil || res.Unmet {
				g.reservations.Release(id)
			}
			reply.Reply(res)
		}))
		return
	case admitted && due != 0: // the writes behind the reservation would overtake it
		g.propose(req.Op, req.Raw, replyFunc(func(res op.Result) {
			g.reservations.Release(id)
			reply.Reply(res)
		}))
		return
	case admitted:
		g.propose(req.Op, req.Raw, reply)
	case req.Op.Code() == op.CodeTxn && req.Level != op.Fresh:
		g.queueWrite(req, reply)
	default:
		reply.Reply(op.Fail(errReserved()))
	}
	g.reservations.Release(id)
}

// until returns how long a write waits for its due time.
func (g *group) until(due int64) time.Duration {
	return time.Duration(min(max(due-g.clock(), 0), op.MaxLead)) * time.Millisecond
}

// queueWrite proposes a write behind the reservations of its keys.
func (g *group) queueWrite(req op.Request, reply op.Replier) {
	keys, size := hashKeys(g.hash.Keys(req.Op)), len(req.Raw)
	switch {
	case !g.reservations.Reserved(keys):
		g.propose(req.Op, req.Raw, reply)
	case req.NoWait, !g.flusher.Reserve(size):
		reply.Reply(op.Fail(errReserved()))
	default:
		raw, marks := bytes.Clone(req.Raw), g.appendMarks([]byte{}, req.Op)
		due := g.dueOf(req.Op)
		g.reservations.Queue(keys, func() {
			g.flusher.Unreserve(size)
			g.batcher.AddAt(due, raw, marks, reply)
		})
	}
}

func errReserved() *op.Error {
	return &op.Error{Kind: op.KindLocked, Message: "a script or transaction has reserved a key"}
}

func hashKeys(keys [][]byte) []reserve.Key {
	hashes := make([]reserve.Key, len(keys))
	for i, key := range keys {
		hashes[i] = reserve.KeyOf(key)
	}
	return hashes
}
