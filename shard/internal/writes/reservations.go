package writes

import (
	"bytes"
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/group"
	"github.com/ringraft/ringraft/shard/internal/reserve"
)

// This file grants reservations at a group's leader, and queues writes behind them. See package reserve, and docs/decisions/0089-executor.md.

// preparedLease is how long writes queue behind a prepared transaction. Later ones are refused for its locks, and try again.
const preparedLease = 250 * time.Millisecond

// ReservationCall asks a leader for keys. Without keys, it ends the reservation.
type ReservationCall struct {
	Group uint64        `codec:"group"`
	ID    uint64        `codec:"id"`
	Keys  []reserve.Key `codec:"keys,omitempty"`
	Wait  time.Duration `codec:"wait,omitempty"`
	Lease time.Duration `codec:"lease,omitempty"`
}

// ReservationAnswer has an Index if the keys were granted.
type ReservationAnswer struct {
	Index  uint64 `codec:"index,omitempty"` // shows all earlier writes of the keys
	Waited bool   `codec:"waited,omitempty"`
	Now    int64  `codec:"now,omitempty"`
	Leader string `codec:"leader,omitempty"` // if it is another node
}

// reserve serves a ReservationCall of a node, perhaps this one.
func (w *Writer) reserve(ctx context.Context, from string, c ReservationCall) ReservationAnswer {
	switch {
	case len(c.Keys) == 0:
		w.Group.Reservations.Release(c.ID)
		return ReservationAnswer{}
	case !w.Group.Raft.Leads():
		return ReservationAnswer{Leader: w.Group.Raft.Leader()}
	}
	w.Resolve()
	granted := make(chan struct{})
	waited, ok := w.Group.Reservations.Reserve(c.ID, c.Keys, c.Lease, func() { w.Group.Batcher.AfterQueued(func() { close(granted) }) })
	if !ok {
		return ReservationAnswer{}
	}
	ctx, cancel := context.WithTimeout(ctx, min(c.Wait, consensus.WriteTimeout))
	defer cancel()
	select {
	case <-granted:
		if from != w.Group.Self {
			w.Group.Raft.Announce(from)
		}
		return ReservationAnswer{Index: w.Group.FSM.Applied(), Waited: waited, Now: w.Group.Clock()}
	case <-ctx.Done():
	case <-w.Group.Context.Done():
	}
	w.Group.Reservations.Release(c.ID)
	return ReservationAnswer{Waited: true}
}

// proposeInOrder proposes a write once it is the first at its keys.
func (w *Writer) proposeInOrder(req op.Request, reply op.Replier) {
	id := uint64(0)
	passes := w.Group.Reservations.Empty()
	switch o := req.Op.(type) {
	case txnop.Txn:
		if isReadOnlyTxn(req.Op) {
			passes = true
		} else {
			id = txnop.ReservationOf(o.Compares)
		}
	case txnop.Prepare:
		defer w.Group.Flusher.Arrived()
		id = txnop.ReservationOf(o.Compares)
	case txnop.Decide:
		id = txnop.ReservationOf(o.Compares)
	case txnop.Finish:
		defer w.Group.Reservations.Release(o.Attempt.Number)
	}
	switch {
	case id != 0 && txnop.PrefixLockOf(req.Op) != nil: // those who have reserved its keys are waiting for it
		w.Group.Propose(req.Op, req.Raw, reply)
	case id != 0:
		w.proposeReserved(id, req, reply)
	case passes, op.SpecOf(req.Op.Code()).Class == op.ClassPart: // a part must not wait: it holds locks elsewhere
		w.Group.Propose(req.Op, req.Raw, reply)
	default:
		w.queueWrite(req, reply)
	}
}

// proposeReserved proposes a transaction that an executor has computed, or a part of one. If others have its keys, it would be outdated
// after them. So it is refused, unless an earlier try may have been applied: only the log can answer that.
func (w *Writer) proposeReserved(id uint64, req op.Request, reply op.Replier) {
	keys := hashKeys(w.Group.Hash.Keys(req.Op))
	due := txnop.DueOf(req.Op)
	switch admitted := w.Group.Reservations.Admits(id, keys); {
	case admitted && req.Op.Code() == op.CodePrepare:
		w.Group.Reservations.Extend(id, keys, w.timeUntil(due)+preparedLease) // until its Finish, which has the same number
		w.Group.Propose(req.Op, req.Raw, group.ReplyFunc(func(res op.Result) {
			if res.Err != nil || res.Unmet {
				w.Group.Reservations.Release(id)
			}
			reply.Reply(res)
		}))
		return
	case admitted && due != 0: // the writes behind the reservation would overtake it
		w.Group.Propose(req.Op, req.Raw, group.ReplyFunc(func(res op.Result) {
			w.Group.Reservations.Release(id)
			reply.Reply(res)
		}))
		return
	case admitted:
		w.Group.Propose(req.Op, req.Raw, reply)
	case req.Op.Code() == op.CodeTxn && req.Level != op.Fresh:
		w.queueWrite(req, reply)
	default:
		reply.Reply(op.Fail(errReserved()))
	}
	w.Group.Reservations.Release(id)
}

// timeUntil returns how long a write waits for its due time.
func (w *Writer) timeUntil(due int64) time.Duration {
	return time.Duration(min(max(due-w.Group.Clock(), 0), txnop.MaxLead)) * time.Millisecond
}

// queueWrite proposes a write behind the reservations of its keys.
func (w *Writer) queueWrite(req op.Request, reply op.Replier) {
	keys := hashKeys(w.Group.Hash.Keys(req.Op))
	size := len(req.Raw)
	switch {
	case !w.Group.Reservations.Reserved(keys):
		w.Group.Propose(req.Op, req.Raw, reply)
	case req.NoWait, !w.Group.Flusher.Reserve(size):
		reply.Reply(op.Fail(errReserved()))
	default:
		raw := bytes.Clone(req.Raw)
		marks := opcodec.AppendMarks(w.Group.Hash, []byte{}, req.Op)
		due := w.Group.DueTime(req.Op)
		w.Group.Reservations.Queue(keys, func() {
			w.Group.Flusher.Unreserve(size)
			w.Group.Batcher.AddAt(due, raw, marks, reply)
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
