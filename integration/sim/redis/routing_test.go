package redis

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
)

// awaitSuccessor returns when the entry node knows another leader of the group.
func (c *scaleCluster) awaitSuccessor(former string) {
	c.T.Helper()
	for range 10_000 {
		leader := c.Nodes[c.entry].Node.Front().Roster().View().Leader(c.group.ID)
		if leader != "" && leader != former {
			return
		}
		time.Sleep(time.Millisecond)
	}
	c.T.Fatalf("%s knows no successor of %s", c.entry, former)
}

func TestSimSilentFormerLeaderDelaysNothing(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newScaleCluster(t, 6, 2)
		former := c.Leader(c.group.ID)
		conn := c.fronts.dial(c.entry)
		c.send(conn, "SET {t}a 1")
		var inFlight sync.WaitGroup
		inFlight.Go(func() { c.send(c.fronts.dial(c.entry), "BLPOP {t}list 0") })
		time.Sleep(time.Second)
		c.Fabric.Isolate(former)
		for _, command := range []string{"GET {t}a", "INCR {t}count"} {
			inFlight.Go(func() { c.send(c.fronts.dial(c.entry), command) })
		}
		c.awaitSuccessor(former)
		cost := c.measure(func() {
			c.send(c.fronts.dial(c.Leader(c.group.ID)), "RPUSH {t}list x")
			inFlight.Wait()
		})
		if cost.rounds > 20 {
			t.Errorf("the calls in flight end %.0f round trips after the election", cost.rounds)
		}
		time.Sleep(3 * time.Second)
		scaleCase{name: "write", commands: "SET {t}a 2", rounds: 2, entries: 1, calls: 1}.check(c)
		scaleCase{name: "read", commands: "GET {t}a", rounds: 2, calls: 1}.check(c)
		hint := c.At(c.entry, op.Delete{Key: []byte(c.tag)}, op.Local).Err
		if want := c.Leader(c.group.ID); hint == nil || hint.Node != want {
			t.Errorf("a Go client gets the hint %+v, want %s", hint, want)
		}
	})
}

// loseMajority stops the group's leader and one more voter.
func (c *scaleCluster) loseMajority(stop func(node string)) (survivor string) {
	stop(c.group.Replicas[0].Node)
	stop(c.group.Replicas[1].Node)
	time.Sleep(4 * time.Second)
	return c.group.Replicas[2].Node
}

// wantRefusals checks that commands with a key of the lost group fail at once. It returns the new entries of the healthy one.
func (c *scaleCluster) wantRefusals(node string) (entries uint64) {
	healthy := c.ClusterMap().Groups[1].ID
	keys := strings.NewReplacer("lost", c.tag, "healthy", string(workload.KeyOf(c.ClusterMap(), healthy)))
	logged := func() uint64 { return c.Nodes[c.entry].Node.Front().Shown(healthy) }
	before := logged()
	conn := c.fronts.dial(node)
	for _, commands := range []string{
		"GET lost", "SET lost 1", "INCR lost", "HGETALL lost", "LPOP lost", "MGET healthy lost", "MSET healthy 1 lost 1", "MSET lost 1 healthy 1",
		"RENAME healthy lost", "DEL healthy lost", "SET lost 1 ; SET lost 2", "GET lost ; GET lost", "SET healthy 1 ; SET lost 2",
		`EVAL "redis.call('incr',KEYS[1])" 1 lost`, `EVAL "redis.call('incr',KEYS[1]) redis.call('incr',KEYS[2])" 2 healthy lost`,
	} {
		begun := time.Now()
		reply := fmt.Sprint(c.exchange(conn, keys.Replace(commands)))
		if !strings.Contains(reply, "CLUSTERDOWN group 1 has no majority") || time.Since(begun) > 10*farRoundTrip {
			c.T.Errorf("%s at %s: %s after %v", commands, node, reply, time.Since(begun))
		}
	}
	time.Sleep(time.Second)
	return logged() - before
}

func TestSimLostGroupRefusesAtOnce(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newScaleCluster(t, 6, 2)
		conn := c.fronts.dial(c.entry)
		c.send(conn, "MSET {t}a 1 "+string(workload.KeyOf(c.ClusterMap(), 2))+" 1")
		var blocked sync.WaitGroup
		block := func() { c.send(c.fronts.dial(c.entry), "BLPOP {t}list 0") }
		blocked.Go(block)
		time.Sleep(time.Second)
		survivor := c.loseMajority(c.Fabric.Isolate)
		blocked.Go(block)
		for _, node := range []string{c.entry, survivor} {
			entries := min(c.wantRefusals(node), c.wantRefusals(node), c.wantRefusals(node)) // a run may meet periodic work
			if entries > 0 {
				t.Errorf("commands at %s cause %d entries in the healthy group", node, entries)
			}
			c.send(c.fronts.dial(node), "READMODE local ; GET {t}a ; READMODE available ; GET {t}a")
		}
		c.Fabric.HealAll()
		c.awaitSuccessor("")
		c.send(conn, "RPUSH {t}list x y")
		blocked.Wait()
	})
}

// TestSimCutLinkLosesNoGroup: the entry node misses one voter, and the leader dies. The other two elect a new one.
func TestSimCutLinkLosesNoGroup(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newScaleCluster(t, 6, 2)
		conn := c.fronts.dial(c.entry)
		c.Fabric.Cut(c.entry, c.group.Replicas[2].Node)
		for i := range 40 {
			if i == 20 {
				c.Fabric.Isolate(c.group.Replicas[0].Node)
			}
			c.send(conn, "INCR {t}a")
			c.send(conn, "GET {t}a")
			time.Sleep(250 * time.Millisecond)
		}
	})
}

func TestSimNodesCountForwardedRequests(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newScaleCluster(t, 6, 2)
		for node, want := range map[string]int64{c.entry: 3, c.Leader(c.group.ID): 0} {
			conn := c.fronts.dial(node)
			before := c.StatusOf(node)
			c.send(conn, "SET {t}a 1")
			c.send(conn, "GET {t}a")
			c.send(conn, `EVAL "redis.call('incr',KEYS[1])" 1 {t}a`)
			forwarded := c.StatusOf(node).Forwarded - before.Forwarded
			c.send(conn, "MSET {t}a 1 "+string(workload.KeyOf(c.ClusterMap(), 2))+" 1")
			spanning := c.StatusOf(node).CrossGroupTxns - before.CrossGroupTxns
			if forwarded != want || spanning != 1 {
				t.Errorf("%s counts %d forwarded requests and %d transactions, want %d and 1", node, forwarded, spanning, want)
			}
			time.Sleep(time.Second) // until the keys are unlocked
		}
	})
}
