package redis

import (
	"bytes"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// A prefix lock holds up the DEL in one group.
func TestSimADelOverSeveralGroupsIsAtomic(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newFarCluster(t, 4)
		c.open()
		m := c.ClusterMap()
		lock := txnop.LockPrefixes{Slots: []uint16{m.SlotOf([]byte("d"))}, ID: 1, Prefixes: [][]byte{[]byte("d")}}
		for _, command := range []string{"DEL", "UNLINK"} {
			c.wantReply(c.master, "MSET a 1 b 1 c 1 d 1", "+OK\r\n")
			time.Sleep(time.Second) // the last lock's writers have their turn
			lock.Release = false
			if res := c.At(c.master, lock, op.Local); res.Err != nil {
				t.Fatalf("the lock before %s: %v", command, res.Err)
			}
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

// One key is absent in each round of the MGET. The other one is read late, between an MSET and a DEL of both.
func TestSimMGetNoticesAKeyThatComesAndGoes(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newScaleCluster(t, 6, 4)
		m := c.ClusterMap()
		var early string // in another remote group
		for _, g := range m.Groups[1:] {
			if c.Nodes[c.entry].Node.Front().Shown(g.ID) == 0 {
				early = string(workload.KeyOf(m, g.ID))
			}
		}
		writer := c.connect(c.Leader(c.group.ID))
		c.Fabric.SetDelay(farRoundTrip / 10)
		readOfValue := op.Append(nil, op.MGet{Keys: [][]byte{[]byte(c.tag + "late")}})
		readOfVersion := op.Append(nil, op.MStat{Keys: [][]byte{[]byte(early)}})
		var stored, deleted atomic.Bool
		c.Lag.Store(new(func(request []byte) {
			switch {
			case bytes.Contains(request, readOfValue) && !stored.Load():
				time.Sleep(farRoundTrip)
				writer.run("MSET {t}late 1 " + early + " 1")
				stored.Store(true)
			case bytes.Contains(request, readOfVersion) && stored.Load() && !deleted.Load():
				deleted.Store(true)
				writer.run("DEL {t}late " + early)
			}
		}))
		c.connect(c.entry).want("nil nil", "READMODE linearizable ; MGET {t}late "+early)
		if !deleted.Load() {
			t.Error("the DEL has not met the MGET")
		}
	})
}
