package redis

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/simcluster"
	"github.com/ringraft/ringraft/op"
)

// A prefix lock holds up the DEL in one group.
func TestSimADelOverSeveralGroupsIsAtomic(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newFarCluster(t, 4)
		c.open()
		m := c.ClusterMap()
		lock := op.LockPrefixes{Slots: []uint16{m.SlotOf([]byte("d"))}, ID: 1, Prefixes: [][]byte{[]byte("d")}}
		for _, command := range []string{"DEL", "UNLINK"} {
			c.wantReply(c.master, "MSET a 1 b 1 c 1 d 1", "+OK\r\n")
			lock.Release = false
			c.At(c.master, lock, op.Local)
			reply := c.beginCommand(c.fronts.dial(c.master), command+" a missing "+spreadKeys)
			time.Sleep(time.Second)
			c.wantReply(c.master, "EXISTS "+spreadKeys, ":4\r\n")
			lock.Release = true
			c.At(c.master, lock, op.Local)
			if got := <-reply; got != ":4\r\n" {
				t.Errorf("%s gets %q, want 4", command, got)
			}
			c.wantReply(c.master, "EXISTS "+spreadKeys, ":0\r\n")
		}
	})
}

func TestSimADelOfAThousandRemoteKeysCostsFewCalls(t *testing.T) {
	inRemoteGroup(t, func(t *testing.T, c *scaleCluster) {
		var names strings.Builder
		for i := range op.MaxKeys {
			fmt.Fprint(&names, " page:", i)
		}
		client := c.connect(c.entry)
		client.want("OK", "MSET page:7 v page:999 v")
		cost := c.measure(func() { client.want("2", "DEL"+names.String()) })
		if len(cost.calls) > 20 || cost.commits > 8 {
			t.Errorf("got %v", cost)
		}
	})
}
