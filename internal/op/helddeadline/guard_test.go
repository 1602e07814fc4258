package helddeadline

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

func TestOnlyAStalledMoveRefusesOverdueKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const now = 57 * year
		g := NewGuard(func() int64 { return now })
		var version, step atomic.Uint64
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go g.Watch(ctx, func() op.Result {
			v := version.Add(step.Load())
			return op.Result{Found: v > 0, Version: v}
		})
		want := func(when string, refused bool) {
			time.Sleep(5 * time.Second)
			for ttl, overdue := range map[int64]bool{0: false, 1000: false, Hold(now+1) - now: false, Hold(now-1) - now: true} {
				single := g.Screen(op.Get{}, op.Result{TTL: ttl})
				several := g.Screen(op.MGet{}, op.Result{Items: []op.Item{{}, {TTL: ttl}}})
				if (single.Err != nil) != (refused && overdue) || (several.Err != nil) != (refused && overdue) {
					t.Errorf("%s, a TTL of %d gets %v and %v", when, ttl, single.Err, several.Err)
				}
			}
		}
		want("without a move", false)
		step.Store(1)
		want("during a move", false)
		step.Store(0)
		want("after a stall", true)
		version.Store(0)
		want("after the end", false)
	})
}
