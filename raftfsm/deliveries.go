package raftfsm

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
)

// deliveries are the records of elements on their way to clients, see [op.Pop], by their keys. The values are when they are due. It is made
// anew from the records after a restore.
type deliveries map[string]int64

func (d *deliveries) count(key []byte, it *lru.Item, sign int64) {
	switch {
	case sign < 0:
		delete(*d, string(key))
		return
	case *d == nil:
		*d = deliveries{}
	}
	(*d)[string(key)] = op.DeliveryDue(it.Value)
}

// before returns the keys of deliveries that are due before a time. Those of a node are in the order opposite to that of its pops. So if
// their elements are put back one after the other, they are in their old order again.
func (d deliveries) before(time int64) (keys [][]byte) {
	for key, due := range d { // any order: they are sorted below
		if due <= time {
			keys = append(keys, []byte(key))
		}
	}
	slices.SortFunc(keys, func(a, b []byte) int {
		return cmp.Or(cmp.Compare(d[string(b)], d[string(a)]), bytes.Compare(b, a))
	})
	return keys
}

// Undelivered returns up to limit operations that put back elements whose clients have not got them in time. clock is in ms since the Unix
// epoch. gone reports whether the node that has popped them is gone. Then there is less time.
func (f *FSM) Undelivered(clock int64, limit int, gone func(op.DeliverySource) bool) (back []op.Requeue) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	now := max(f.state.time, clock)
	for _, key := range f.state.records.attached.deliveries.before(now + op.DeliveryTime - op.GoneTime) {
		rec, _ := f.state.Peek(key)
		o, ok := op.RequeueOf(key, rec.Value)
		if ok && (op.DeliveryDue(rec.Value) <= now || gone(o.Source())) && len(back) < limit {
			back = append(back, o)
		}
	}
	return back
}
