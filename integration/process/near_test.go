package process

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// keptValues are numbers that grow at some keys. It knows when each was replaced.
type keptValues struct {
	start time.Time
	ended [8][1 << 18]atomic.Int64 // by key and number: ns since start at which a later one was acknowledged; 0: not yet
	reads atomic.Int64
}

// TestKeptValuesAreAsYoungAsStated reads values that a process keeps, while nodes die, stand still and hand over. The
// simulation of the same name also cuts the process off.
func TestKeptValuesAreAsYoungAsStated(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := livecluster.Start(t, 3)
	underFewFaults(c, nearCaches(c, len(keptValues{}.ended)))
}

func nearCaches(c *livecluster.Cluster, keys int) feature {
	near, err := c.Client.Near(c.T.Context())
	if err != nil {
		c.T.Fatal(err)
	}
	c.T.Cleanup(near.Close)
	v := &keptValues{start: time.Now()}
	f := feature{healed: func() {
		suite.Eventually(c.T, "values are read", func() error {
			if v.reads.Load() < 1000 {
				return fmt.Errorf("%d were read", v.reads.Load())
			}
			return nil
		})
		c.T.Logf("%d reads of a near cache", v.reads.Load())
	}}
	for key := range keys {
		f.activities = append(f.activities,
			once(func(ctx context.Context) { v.write(ctx, c, key) }), once(func(ctx context.Context) { v.read(ctx, c, near, key) }))
	}
	return f
}

func (v *keptValues) write(ctx context.Context, c *livecluster.Cluster, key int) {
	ended := v.ended[key][:]
	for number, last := 1, 0; number < len(ended); number++ {
		if _, err := c.Client.Set(ctx, fmt.Sprint("kept:", key), binary.BigEndian.AppendUint32(nil, uint32(number))); err == nil {
			for now := time.Since(v.start).Nanoseconds(); last < number; last++ {
				ended[last].Store(now)
			}
		}
		if suite.Sleep(ctx, rand.N(20*time.Millisecond+c.Thinking)) != nil {
			return
		}
	}
}

// read reads one key. So it continues while the readers of other keys wait for the cluster. With -long, it reads a thousand times as often.
func (v *keptValues) read(ctx context.Context, c *livecluster.Cluster, near *client.Near, key int) {
	name, burst := fmt.Sprint("kept:", key), 1
	if *suite.LongFlag {
		burst = 1000
	}
	for !c.T.Failed() && suite.Sleep(ctx, time.Millisecond+c.Thinking/10) == nil {
		begun, reads := time.Since(v.start), 0
		for ; reads < burst; reads++ {
			got, err := near.Get(ctx, name)
			if err != nil && !errors.Is(err, client.ErrNotFound) {
				break
			}
			number := uint32(0)
			if len(got.Bytes) > 0 {
				number = binary.BigEndian.Uint32(got.Bytes)
			}
			if ended := time.Duration(v.ended[key][number].Load()); ended > 0 && begun-ended > client.DefaultNearAge {
				c.T.Errorf("number %d of key %d is used %v after its end", number, key, begun-ended)
				return
			}
		}
		v.reads.Add(int64(reads))
	}
}
