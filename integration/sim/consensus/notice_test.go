package consensus

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
)

// TestSimFollowersLearnOfALoneWriteAtOnce, though nothing follows it.
func TestSimFollowersLearnOfALoneWriteAtOnce(t *testing.T) {
	simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) {
		key := []byte("k")
		for i := range 30 {
			time.Sleep(3 * time.Second)
			value := fmt.Sprint(i)
			c.Do(op.Set{Key: key, Value: []byte(value)}, op.Local)
			time.Sleep(20 * time.Millisecond)
			for _, m := range c.Init {
				if res := c.At(m.ID, op.Get{Key: key}, op.Local); string(res.Value) != value {
					t.Errorf("20 ms after the write %s shows %q, want %s", m.ID, res.Value, value)
				}
			}
		}
	})
}
