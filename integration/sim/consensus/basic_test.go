package consensus

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
)

func TestSimSetGetKillGet(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.New(t, 3, 4)
		for i := range 100 {
			c.Do(op.Set{Key: fmt.Appendf(nil, "k%d", i), Value: fmt.Appendf(nil, "v%d", i)}, op.Local)
		}
		victim := c.Leader(1)
		c.Halt(victim)
		for i := range 100 {
			key := fmt.Appendf(nil, "k%d", i)
			res := c.Do(op.Get{Key: key}, op.Linearizable)
			if want := fmt.Sprintf("v%d", i); !res.Found || string(res.Value) != want {
				t.Errorf("%s = %q, %v; want %q", key, res.Value, res.Found, want)
			}
		}
		c.Restart(victim)
		c.WaitReady()
	})
}
