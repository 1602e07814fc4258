package writes

import (
	"cmp"
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/shard/internal/peercall"
	"github.com/ringraft/ringraft/shard/internal/routing"
)

// Reserver reserves keys at the leaders of groups, for this node's executor.
type Reserver struct {
	Self       string
	Context    context.Context // ends with the node
	Background *tasks.Group
	Peers      *peercall.Client
	Reachable  func(node string) bool
	Leaders    *routing.Leaders
	Writer     func(group uint64) *Writer    // nil if there is no replica here
	NoteClock  func(group uint64, now int64) // gets the time of a group's leader
}

// Reserve implements shard.Replicas.Reserve.
func (r *Reserver) Reserve(ctx context.Context, group, id uint64, keys [][]byte, lease time.Duration) (index uint64, waited bool) {
	deadline, _ := ctx.Deadline()
	c := ReservationCall{Group: group, ID: id, Keys: hashKeys(keys), Wait: time.Until(deadline), Lease: lease}
	a := r.ask(ctx, "", c)
	if a.Leader != "" {
		a = r.ask(ctx, a.Leader, c)
	}
	if a.Index != 0 {
		r.NoteClock(group, a.Now)
	}
	return a.Index, a.Waited
}

// Release ends a reservation in the background.
func (r *Reserver) Release(group, id uint64) {
	r.Background.Start(func() { r.ask(r.Context, "", ReservationCall{Group: group, ID: id}) }) // else its lease ends it
}

// ask sends a call to the named node, or else to the leader. The answer is empty if there is none.
func (r *Reserver) ask(ctx context.Context, named string, c ReservationCall) (a ReservationAnswer) {
	known, leadership := r.Leaders.Of(c.Group)
	ctx, cancel := routing.WhileLeader(ctx, leadership)
	defer cancel()
	leader := cmp.Or(named, known)
	if leader == r.Self {
		a = r.Handle(ctx, leader, c)
	} else if r.Reachable(leader) {
		_ = r.Peers.Ask(ctx, leader, peercall.Reserve, c, &a) // a failure leaves the answer empty
	}
	return a
}

// Handle serves the call of a node, perhaps this one.
func (r *Reserver) Handle(ctx context.Context, from string, c ReservationCall) ReservationAnswer {
	w := r.Writer(c.Group)
	if w == nil {
		return ReservationAnswer{}
	}
	return w.reserve(ctx, from, c)
}
