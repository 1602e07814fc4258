package consensus

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
)

// TestSimLogThatFailsAmidATruncationIsMended: a leader of before has entries that nobody
// else has. They are removed, but what belongs in their place cannot be stored, for a
// moment. Raft believes from then on that they are still there.
func TestSimLogThatFailsAmidATruncationIsMended(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		key := []byte("k")
		c.Do(op.Set{Key: key, Value: []byte("0")}, op.Local)
		old := c.Leader(1)
		others := c.Without(old)
		c.Fabric.Isolate(old)
		for range 3 {
			go c.At(old, op.Set{Key: key, Value: []byte("of nobody else")}, op.Local)
		}
		for i := range 20 {
			c.DoAmong(others, op.Set{Key: key, Value: fmt.Append(nil, i)}, op.Local)
		}
		var writes atomic.Int64
		fails := func(what string) error {
			if !strings.HasPrefix(what, "log of replica 1.") {
				return nil
			}
			if writes.Add(1) == 1 {
				return nil // the removal
			}
			return errors.New("input/output error")
		}
		c.Nodes[old].Fault.Store(&fails)
		c.Fabric.HealAll()
		time.Sleep(5 * time.Second)
		if n := writes.Load(); n < 2 {
			t.Fatalf("the log was written %d times: nothing was to be removed", n)
		}
		c.Nodes[old].Fault.Store(nil)
		for range 20 {
			c.Do(op.Set{Key: key, Value: []byte("last")}, op.Local)
			time.Sleep(time.Second)
		}
		c.CheckDigests()
	})
}
