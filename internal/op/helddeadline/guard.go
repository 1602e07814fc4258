package helddeadline

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	// ClientName is that of the Redis connections of a move. They must reach every key.
	ClientName = "ringraft-migrate"
	// lookPause is the time between two looks at the progress. A follower stores it twice a second.
	lookPause = time.Second
	// stallLooks is after how many looks without a change a move has stalled.
	stallLooks = 2
)

// Guard refuses overdue keys while no move deletes them. They must stay, since the move may resume. A nil Guard refuses nothing.
type Guard struct {
	wallNow func() int64
	stalled atomic.Bool
}

// NewGuard takes the cluster's wall time in ms.
func NewGuard(wallNow func() int64) *Guard { return &Guard{wallNow: wallNow} }

// Watch follows the progress of moves until ctx ends. stat returns the op.Stat of its key.
func (g *Guard) Watch(ctx context.Context, stat func() op.Result) {
	var version uint64
	unchanged := 0
	for tasks.Pause(ctx, lookPause) {
		progress := stat()
		switch {
		case progress.Err != nil:
			continue
		case progress.Found && progress.Version == version:
			unchanged++
		default:
			version = progress.Version
			unchanged = 0
		}
		g.stalled.Store(unchanged >= stallLooks)
	}
}

// Stalled reports whether requests must pass Screen.
func (g *Guard) Stalled() bool { return g != nil && g.stalled.Load() }

// Screen returns the result of a read, or a refusal if that shows an overdue key.
func (g *Guard) Screen(o op.Op, res op.Result) op.Result {
	code := o.Code()
	if !g.Stalled() || code != op.CodeGet && code != op.CodeMGet && code != op.CodeMStat {
		return res
	}
	overdue := g.isOverdue(res.TTL)
	for _, item := range res.Items {
		overdue = overdue || g.isOverdue(item.TTL)
	}
	if !overdue {
		return res
	}
	return op.Fail(op.Invalid("key", "has expired, but an unfinished move from Redis holds it: "+
		"continue the import or ringraft migrate follow, or run ringraft migrate finish --force"))
}

func (g *Guard) isOverdue(ttl int64) bool { return ttl <= Shift && Is(g.wallNow()+ttl) }
