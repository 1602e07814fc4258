package shard

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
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
func (w *writer) reserve(ctx context.Context, from string, c reservationCall) reservationAnswer {
	switch {
	case len(c.Keys) == 0:
		w.group.reservations.Release(c.ID)
		return reservationAnswer{}
	case !w.group.replica.Leads():
		return reservationAnswer{Leader: w.group.replica.Leader()}
	}
	w.resolve()
	granted := make(chan struct{})
	waited, ok := w.group.reservations.Reserve(c.ID, c.Keys, c.Lease, func() { w.group.batcher.AfterQueued(func() { close(granted) }) })
	if !ok {
		return reservationAnswer{}
	}
	ctx, cancel := context.WithTimeout(ctx, min(c.Wait, consensus.WriteTimeout))
	defer cancel()
	select {
	case <-granted:
		if from != w.group.self {
			w.group.replica.Announce(from)
		}
		return reservationAnswer{Index: w.group.fsm.Applied(), Waited: waited, Now: w.group.clock()}
	case <-ctx.Done():
	case <-w.group.ctx.Done():
	}
	w.group.reservations.Release(c.ID)
	return reservationAnswer{Waited: true}
}

// proposeInOrder proposes a write once it is the first at its keys.
func (w *writer) proposeInOrder(req op.Request, reply op.Replier) {
	id, passes := uint64(0), w.group.reservations.Empty()
	switch o := req.Op.(type) {
	case op.Txn:
		if len(o.Else) > 0 || slices.ContainsFunc(o.Then, func(part op.Op) bool { return !op.Has(part, op.ReadOnly) }) {
			id = op.ReservationOf(o.Compares)
		} else {
			passes = true
		}
	case op.Prepare:
		defer w.group.flusher.Arrived()
		id = op.ReservationOf(o.Compares)
	case op.Decide:
		id = op.ReservationOf(o.Compares)
	case op.Finish:
		defer w.group.reservations.Release(o.Attempt.Number)
	}
	switch {
	case id != 0:
		w.proposeReserved(id, req, reply)
	case passes, op.SpecOf(req.Op.Code()).Class == op.ClassPart: // a part must not wait: it holds locks elsewhere
		w.group.propose(req.Op, req.Raw, reply)
	default:
		w.queueWrite(req, reply)
	}
}

// proposeReserved proposes a transaction that an executor has computed, or a part of one. If others have its keys, it would be outdated
// after them. So it is refused, unless an earlier try may have been applied: only the log can answer that.
func (w *writer) proposeReserved(id uint64, req op.Request, reply op.Replier) {
	keys := hashKeys(w.group.hash.Keys(req.Op))
	due := op.DueOf(req.Op)
	switch admitted := w.group.reservations.Admits(id, keys); {
	case admitted && req.Op.Code() == op.CodePrepare:
		w.group.reservations.Extend(id, keys, w.until(due)+preparedLease) // until its Finish, which has the same number
		w.group.propose(req.Op, req.Raw, replyFunc(func(res op.Result) {
			if res.Err != nil || res.Unmet {
				w.group.reservations.Release(id)
			}
			reply.Reply(res)
		}))
		return
	case admitted && due != 0: // the writes behind the reservation would overtake it
		w.group.propose(req.Op, req.Raw, replyFunc(func(res op.Result) {
			w.group.reservations.Release(id)
			reply.Reply(res)
		}))
		return
	case admitted:
		w.group.propose(req.Op, req.Raw, reply)
	case req.Op.Code() == op.CodeTxn && req.Level != op.Fresh:
		w.queueWrite(req, reply)
	default:
		reply.Reply(op.Fail(errReserved()))
	}
	w.group.reservations.Release(id)
}

// until returns how long a write waits for its due time.
func (w *writer) until(due int64) time.Duration {
	return time.Duration(min(max(due-w.group.clock(), 0), op.MaxLead)) * time.Millisecond
}

// queueWrite proposes a write behind the reservations of its keys.
func (w *writer) queueWrite(req op.Request, reply op.Replier) {
	keys, size := hashKeys(w.group.hash.Keys(req.Op)), len(req.Raw)
	switch {
	case !w.group.reservations.Reserved(keys):
		w.group.propose(req.Op, req.Raw, reply)
	case req.NoWait, !w.group.flusher.Reserve(size):
		reply.Reply(op.Fail(errReserved()))
	default:
		raw, marks := bytes.Clone(req.Raw), w.group.appendMarks([]byte{}, req.Op)
		due := w.group.dueOf(req.Op)
		w.group.reservations.Queue(keys, func() {
			w.group.flusher.Unreserve(size)
			w.group.batcher.AddAt(due, raw, marks, reply)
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

// reserverConfig has the dependencies of [newReserver].
type reserverConfig struct {
	self       string
	ctx        context.Context // ends with the node
	background *tasks.Group
	peers      *peerClient
	reachable  func(node string) bool
	leaders    *leaders
	writer     func(group uint64) *writer    // nil if there is no replica here
	noteClock  func(group uint64, now int64) // gets the time of a group's leader
}

// reserver reserves keys at the leaders of groups, for this node's executor.
type reserver struct {
	reserverConfig
}

// newReserver returns the reserver of a node.
func newReserver(c reserverConfig) *reserver {
	return &reserver{reserverConfig: c}
}

// reserve implements shard.Replicas.Reserve.
func (r *reserver) reserve(ctx context.Context, group, id uint64, keys [][]byte, lease time.Duration) (index uint64, waited bool) {
	deadline, _ := ctx.Deadline()
	c := reservationCall{Group: group, ID: id, Keys: hashKeys(keys), Wait: time.Until(deadline), Lease: lease}
	a := r.ask(ctx, "", c)
	if a.Leader != "" {
		a = r.ask(ctx, a.Leader, c)
	}
	if a.Index != 0 {
		r.noteClock(group, a.Now)
	}
	return a.Index, a.Waited
}

// release ends a reservation in the background.
func (r *reserver) release(group, id uint64) {
	r.background.Start(func() { r.ask(r.ctx, "", reservationCall{Group: group, ID: id}) }) // else its lease ends it
}

// ask sends a call to the named node, or else to the leader. The answer is empty if there is none.
func (r *reserver) ask(ctx context.Context, named string, c reservationCall) (a reservationAnswer) {
	known, reign := r.leaders.of(c.Group)
	ctx, cancel := during(ctx, reign)
	defer cancel()
	leader := cmp.Or(named, known)
	if leader == r.self {
		a = r.handle(ctx, leader, c)
	} else if r.reachable(leader) {
		_ = r.peers.ask(ctx, leader, callReserve, c, &a) // release 1.0.0 does not know the call
	}
	return a
}

// handle serves the call of a node, perhaps this one.
func (r *reserver) handle(ctx context.Context, from string, c reservationCall) reservationAnswer {
	w := r.writer(c.Group)
	if w == nil {
		return reservationAnswer{}
	}
	return w.reserve(ctx, from, c)
}
