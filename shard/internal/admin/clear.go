package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// clearTime is after how long a node answers a clusterop.Clear, so that the client's time limit holds for any number of keys.
const clearTime = 500 * time.Millisecond

// clear outdates the loads before it lists the keys. A load has then either stored its value where the list finds it, or stores nothing.
func (a *Server) clear(ctx context.Context, o clusterop.Clear) op.Result {
	began := time.Now()
	if o.From == 0 {
		err := a.outdateLoads(ctx, o.Prefix)
		if err != nil {
			return op.Fail(err)
		}
	}
	var res op.Result
	cursor := op.ScanCursor(o.From, nil)
	for {
		deleted, next, err := a.clearPage(ctx, o.Prefix, cursor)
		if err != nil {
			return op.Fail(op.UnknownOutcome("some keys may be left: %v", err))
		}
		res.Number += deleted
		res.Version = op.Slots
		if next == nil {
			return res
		}
		cursor = next
		slot, _, _ := op.SplitCursor(next) // the rest of it may be a key that the user must not see
		res.Version = uint64(slot)
		hasAdvanced := slot > o.From || res.Number > 0
		if hasAdvanced && time.Since(began) >= clearTime {
			return res
		}
	}
}

func (a *Server) outdateLoads(ctx context.Context, prefix []byte) *op.Error {
	m := a.Map()
	byGroup := map[uint64][]uint16{}
	for slot := range uint16(op.Slots) {
		group := m.GroupOf(slot)
		byGroup[group] = append(byGroup[group], slot)
	}
	errs := make([]*op.Error, len(byGroup))
	tasks.InParallel(slices.Collect(maps.Values(byGroup)), func(i int, slots []uint16) {
		errs[i] = a.Do(ctx, op.OutdateLoads{Slots: slots, Prefix: prefix}, nil).Err
	})
	return cmp.Or(errs...)
}

// clearPage deletes the keys of one page of a scan. next is nil after the last slot.
func (a *Server) clearPage(ctx context.Context, prefix, cursor []byte) (deleted int64, next []byte, err *op.Error) {
	first, _, _ := op.SplitCursor(cursor)
	last := a.Map().Slots.Run(first)
	page := a.Do(ctx, op.Scan{Prefix: prefix, Cursor: cursor, Last: last, Limit: op.MaxKeys}, nil)
	switch {
	case page.Err != nil:
		return 0, nil, page.Err
	case len(page.Next) > 0:
		next = page.Next
	case last < op.Slots-1:
		next = op.ScanCursor(last+1, nil)
	}
	if len(page.Items) == 0 {
		return 0, next, nil
	}
	keys := make([][]byte, len(page.Items))
	for i := range page.Items {
		keys[i] = page.Items[i].Key
	}
	res := a.Do(ctx, op.MDelete{Keys: keys}, nil)
	return res.Number, next, res.Err
}
