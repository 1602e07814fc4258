package client

import (
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/transport/caller"
)

// busyNode is a node in whose groups something happens all the time: each question after events is answered at once.
type busyNode struct {
	cluster placement.Map
	broken  atomic.Bool  // it takes no requests
	asked   atomic.Int64 // requests
	tooMany func()       // called after mostAsked of them
}

// mostAsked ends a test in which a watch asks without a pause, since fake time would stand still.
const mostAsked = 1 << 17

func (n *busyNode) count() {
	if n.asked.Add(1) == mostAsked {
		n.tooMany()
	}
}

func (n *busyNode) Answer(req op.Request, reply op.Replier) {
	n.count()
	next := req.Op.(op.Follow).From
	next.Index++
	reply.Reply(op.Result{Detail: op.AppendEvent(nil, &op.Event{At: next, Why: op.WhyDeleted, Key: []byte("k")}), Next: next.Append(nil)})
}

func (n *busyNode) Starting() error {
	if n.broken.Load() {
		n.count()
		return op.Unavailable("n1 has stopped")
	}
	return nil
}

func (n *busyNode) ID() string                                         { return "n1" }
func (n *busyNode) Bundle(string, uint64, op.Request, op.Replier) bool { return false }

func (n *busyNode) Forward(context.Context, string, op.Request) (res op.Result) { return res }
func (n *busyNode) Map() placement.Map                                          { return n.cluster }
func (n *busyNode) MapEpoch() uint64                                            { return n.cluster.Epoch }
func (n *busyNode) Shown(uint64) uint64                                         { return math.MaxUint64 }
func (n *busyNode) Users() *access.Directory                                    { return access.Open() }
func (n *busyNode) Problem(uint64) string                                       { return "" }

// TestWatchesLeaveANodeToOthers: what they ask in a second has a limit, however many there are, whether their events are taken or
// not, and also if the node refuses to answer.
func TestWatchesLeaveANodeToOthers(t *testing.T) {
	t.Parallel()
	const watches, groups, seconds = 40, 16, 3
	const begin = 3 * watches * groups
	for name, test := range map[string]struct {
		idle, broken bool
		most         int64 // questions
	}{
		"events are taken":     {most: begin + seconds*2000},
		"events are not taken": {idle: true, most: begin},
		"the node refuses":     {broken: true, most: begin + seconds*20*watches*groups},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), seconds*time.Second)
				defer cancel()
				m, err := placement.New("c", []placement.Node{{ID: "n1", Incarnation: "n1"}}, groups, 1, placement.Settings{})
				if err != nil {
					t.Fatal(err)
				}
				n := &busyNode{cluster: m, tooMany: cancel}
				cluster := caller.Within(n, time.Minute)
				defer cluster.Close()
				time.AfterFunc(time.Second, func() { n.broken.Store(test.broken) })
				var all sync.WaitGroup
				for range watches {
					all.Go(func() {
						for _, err := range (internals{}).Within(cluster, new(caller.Seen), nil).Watch(ctx, "", WatchPrefix()) {
							if err != nil && !errors.Is(err, context.DeadlineExceeded) {
								t.Error(err)
							}
							if test.idle {
								<-ctx.Done()
							}
						}
					})
				}
				all.Wait()
				if asked := n.asked.Load(); asked > test.most || asked < watches*groups {
					t.Errorf("%d watches of %d groups asked %d times in %d s; want %d to %d", watches, groups, asked, seconds, watches*groups, test.most)
				}
			})
		})
	}
}

func (n *busyNode) WallTime() time.Time                     { return time.Now() }
func (n *busyNode) Reachable(string) bool                   { return true }
func (n *busyNode) Leader(uint16) (string, context.Context) { return "", context.Background() }

func (n *busyNode) WhileLeading(ctx context.Context, _ string, _ uint64, until time.Time) (context.Context, context.CancelFunc) {
	return context.WithDeadline(ctx, until)
}
