package records

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
)

// Deliveries has the keys of the elements on their way to clients, see [op.Pop]. Each has the time at which it is due.
type Deliveries map[string]int64

func indexDelivery(t *Table, r lru.Ref, sign int64) {
	if sign < 0 {
		delete(t.deliveries, string(r.Key))
		return
	}
	if t.deliveries == nil {
		t.deliveries = Deliveries{}
	}
	t.deliveries[string(r.Key)] = op.DeliveryDue(r.Value)
}

// Before returns the keys of deliveries that are due before a time. Those of a node are in the order opposite to that of its pops. So if
// their elements are put back one after the other, they are in their old order again.
func (d Deliveries) Before(time int64) (keys [][]byte) {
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
