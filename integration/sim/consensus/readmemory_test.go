package consensus

import (
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
)

// fullReader has no memory for a long answer.
type fullReader struct{ simcluster.ReplyChan }

func (fullReader) Reserve(int) bool { return false }

// TestSimAFollowerWithoutALeaseReservesMemory: a linearizable read uses no lease. The follower asks its leader, and then reads its own state.
func TestSimAFollowerWithoutALeaseReservesMemory(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		key := []byte("k")
		if res := c.Do(op.Set{Key: key, Value: make([]byte, 100<<10)}, op.Local); res.Err != nil {
			t.Fatal(res.Err)
		}
		time.Sleep(5 * time.Second) // the leader would answer for a follower that is behind
		follower := c.Nodes[c.Follower(0, 1)].Node
		reader := fullReader{make(simcluster.ReplyChan, 1)}
		follower.Front().Answer(op.Request{Epoch: follower.Front().MapEpoch(), Level: op.Linearizable, Op: op.MGet{Keys: [][]byte{key}}}, reader)
		if res := <-reader.ReplyChan; !res.Err.Is(op.ErrOutOfMemory) {
			t.Errorf("an answer of %d bytes, %v; want %v", res.Payload(), res.Err, op.ErrOutOfMemory)
		}
	})
}
