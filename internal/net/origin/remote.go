package origin

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// A node can pass a whole script or transaction to a leader, where it may wait. The leader cannot see the client. So the sender watches the
// client, and takes the work back. In case the sender has stalled or is cut off, a script also expires at the leader.

const (
	// watchPeriod is how often the sender looks, once the work has taken minSilence/2.
	watchPeriod = 10 * time.Millisecond
	// RemoteTime is for how long a leader may propose the script of another node.
	RemoteTime = 300 * time.Millisecond
)

// WhileWanted returns a context that ends when the origin of ctx refuses an attempt.
func WhileWanted(ctx context.Context, a Attempt) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	watch := time.AfterFunc(minSilence/2, func() {
		for ctx.Err() == nil && !Check(Of(ctx), a).Refuses() {
			tasks.Pause(ctx, watchPeriod)
		}
		cancel()
	})
	return ctx, func() {
		watch.Stop()
		cancel()
	}
}

// Until is the origin of another node's client, which may have given up after that time.
type Until time.Time

// Check also refuses to forward the write once more.
func (u Until) Check(a Attempt) Verdict {
	if a.Forwarded || time.Now().After(time.Time(u)) {
		return Abandoned
	}
	return Proceed
}
