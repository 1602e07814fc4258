package consensus

import (
	"context"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
)

// A node evicts for pending writes, so it must not count one that has ended long ago.
func TestSimAReplicaThatIsBehindReportsNoPendingWrite(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		time.Sleep(10 * time.Second) // the preferred leaders take over
		draft := op.DraftString{Length: 4, Part: []byte("part")}
		draft.ID = uint64(c.Do(draft, op.Linearizable).Number)
		var follower *simcluster.Node
		for _, s := range c.Nodes {
			for _, r := range c.StatusOf(s.ID).Replicas {
				if r.Group == c.ClusterMap().GroupOf(draft.OnSlot) && r.Role != "leader" {
					follower = s
				}
			}
		}
		pending := func() int64 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			return follower.Node.Front().CurrentRecordUse(ctx, nil).Total().Pending
		}
		if pending() == 0 {
			t.Fatal("an open draft does not count")
		}
		disk := make(chan struct{})
		defer close(disk)
		follower.Fault.Store(new(func(string) error {
			<-disk
			return nil
		}))
		draft.Discard = true
		c.Do(draft, op.Linearizable)
		current := pending()
		if past := follower.Node.Front().RecordUse().Total().Pending; past == 0 || current != 0 {
			t.Errorf("%d bytes are pending in its old state, and %d count; want some and none", past, current)
		}
	})
}
