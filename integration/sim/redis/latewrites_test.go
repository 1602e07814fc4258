package redis

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp"
	"github.com/ringraft/ringraft/shard"
)

// oldWrites take each way to the log. KEY is in group 1, and OTHER in group 2.
var oldWrites = map[string]string{
	"series":     "SET KEY old",
	"script":     `EVAL "redis.call('set', KEYS[1], 'old')" 1 KEY`,
	"handler":    "DEL KEY {KEY}2",
	"two groups": "MSET KEY old OTHER old",
}

type sentinelObserver struct{ simObserver }

func (o sentinelObserver) Topology() resp.Topology {
	topology := o.simObserver.Topology()
	topology.Sentinel = true
	return topology
}

func withSentinels(t *testing.T, scenario func(*testing.T, *farCluster)) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newFarCluster(t, 2)
		standalone := c.TuneFront
		c.TuneFront = func(node *shard.Node, cfg *resp.ServerConfig) {
			standalone(node, cfg)
			cfg.Observer = sentinelObserver{simObserver{node}}
		}
		c.open()
		scenario(t, c)
	})
}

func (c *farCluster) withKeys(command string) string {
	m := c.ClusterMap()
	return strings.NewReplacer("KEY ", string(workload.KeyOf(m, 1))+" ", "KEY}", string(workload.KeyOf(m, 1))+"}", "OTHER", string(workload.KeyOf(m, 2))).
		Replace(command + " ")
}

// beginCommand returns the channel for the reply, which is "" if the connection ends.
func (c *farCluster) beginCommand(conn *redisconn.Conn, command string) <-chan string {
	reply := make(chan string, 1)
	args := redisconn.SplitLine(c.T, strings.TrimSpace(c.withKeys(command)))
	go func() {
		text, _ := conn.Do(args...)
		reply <- text
	}()
	return reply
}

func (c *farCluster) wantReply(node, command, want string) {
	c.T.Helper()
	got := <-c.beginCommand(c.fronts.dial(node), command)
	if got != want {
		c.T.Errorf("%s at %s: got %q, want %q", command, node, got, want)
	}
}

// overtake sends a command to a leader that is cut off, and a newer write to its successor. The first connection seems to stay open.
func (c *farCluster) overtake(leader string, conn *redisconn.Conn, command string) (reply string) {
	other := c.Without(leader)[0]
	c.wantReply(leader, "MSET KEY first OTHER first", "+OK\r\n")
	<-c.beginCommand(conn, "SET KEY first")
	c.Fabric.Isolate(leader)
	late := c.beginCommand(conn, command)
	c.wantReply(other, "SET KEY new", "+OK\r\n")
	c.Fabric.HealAll()
	reply = <-late
	time.Sleep(10 * time.Second)
	c.wantReply(other, "GET KEY", redisconn.Bulk("new"))
	return reply
}

func TestSimADeposedMasterForwardsNothing(t *testing.T) {
	t.Parallel()
	for name, command := range oldWrites {
		t.Run("Sentinel/"+name, func(t *testing.T) {
			withSentinels(t, func(t *testing.T, c *farCluster) {
				reply := c.overtake(c.master, c.fronts.dial(c.master), command)
				if reply != "" {
					t.Errorf("got %q, want a closed connection", reply)
				}
				c.wantReply(c.master, "SET KEY newer", "+OK\r\n")
			})
		})
		if strings.Contains(command, "OTHER") {
			continue
		}
		t.Run("cluster port/"+name, func(t *testing.T) {
			onClusterPorts(t, 3, 2, withRedisPorts(op.RedisHash), func(t *testing.T, c *portCluster) {
				leader := c.Leader(1)
				reply := c.overtake(leader, c.conns[leader], command)
				if !strings.HasPrefix(reply, "-MOVED ") {
					t.Errorf("got %q, want MOVED", reply)
				}
			})
		})
	}
}

// TestSimADeposedLeaderForwardsNoBacklog. After a stall, a node can learn of its successor before it reads its sockets. With xxhash, the
// port redirects nothing.
func TestSimADeposedLeaderForwardsNoBacklog(t *testing.T) {
	onClusterPorts(t, 3, 2, withRedisPorts(op.XXHash), func(t *testing.T, c *portCluster) {
		leader := c.Leader(1)
		conn := c.conns[leader]
		c.Fabric.Isolate(leader)
		c.wantReply(c.Without(leader)[0], "SET KEY new", "+OK\r\n")
		c.Fabric.HealAll()
		healed := time.Now()
		for replaced := (time.Time{}); replaced.Before(healed) && time.Since(healed) < time.Minute; {
			time.Sleep(time.Millisecond)
			replaced, _ = c.Nodes[leader].Node.Front().Deposed(1)
		}
		<-c.beginCommand(conn, "SET KEY old")
		time.Sleep(time.Second)
		c.wantReply(leader, "GET KEY", redisconn.Bulk("new"))
		if reply := <-c.beginCommand(conn, "SET KEY newer"); reply != "+OK\r\n" {
			t.Errorf("a later write got %q, want OK", reply)
		}
	})
}

func TestSimADeposedMasterReportsAWriteThatWasCommitted(t *testing.T) {
	withSentinels(t, func(t *testing.T, c *farCluster) {
		conn := c.fronts.dial(c.master)
		<-c.beginCommand(conn, "INCR KEY")
		for _, other := range c.Without(c.master) {
			c.Fabric.CutOneWay(other, c.master)
		}
		pending := c.beginCommand(conn, "INCR KEY")
		c.wantReply(c.Without(c.master)[0], "INCR KEY", ":3\r\n")
		c.Fabric.HealAll()
		if reply := <-pending; reply != ":2\r\n" {
			t.Errorf("got %q, want 2", reply)
		}
		c.wantReply(c.master, "GET KEY", redisconn.Bulk("3"))
	})
}

func TestSimAMasterThatHandsOverForwardsItsWrites(t *testing.T) {
	withSentinels(t, func(t *testing.T, c *farCluster) {
		node := c.Nodes[c.master].Node
		if err := node.Master().FailOver(t.Context()); err != nil {
			t.Fatal(err)
		}
		if !suite.ComesTrue(time.Minute, func() bool { return !node.Front().Leads(1) && c.Leader(1) != "" }) {
			t.Fatal("the group stays at the former master")
		}
		for group := range uint64(2) {
			replaced, pending := node.Front().Deposed(group)
			if pending || time.Since(replaced) < 5*time.Second {
				t.Errorf("group %d: the handover counts as a deposition", group)
			}
		}
	})
}

// TestSimAForwardedWriteDoesNotOutliveItsClient delays the call to the leader, as a stall of the leader or a lost packet does.
func TestSimAForwardedWriteDoesNotOutliveItsClient(t *testing.T) {
	t.Parallel()
	for name, command := range oldWrites {
		for _, leaves := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s/leaves=%v", name, leaves), func(t *testing.T) {
				withSentinels(t, func(t *testing.T, c *farCluster) { delayForwardedWrite(c, command, leaves) })
			})
		}
	}
}

func delayForwardedWrite(c *farCluster, command string, leaves bool) {
	follower := c.Without(c.master)[0]
	conn := c.fronts.dial(follower)
	<-c.beginCommand(conn, "SET KEY first")
	var delayed atomic.Bool
	c.Lag.Store(new(func(request []byte) {
		if request[0] == callTimed && !delayed.Swap(true) {
			time.Sleep(400 * time.Millisecond)
		}
	}))
	late := c.beginCommand(conn, command)
	time.Sleep(200 * time.Millisecond)
	if !leaves {
		if reply := <-late; reply == "" || reply[0] == '-' || !delayed.Load() {
			c.T.Errorf("got %q, want a success after a delay", reply)
		}
		return
	}
	c.wantReply(follower, "CLIENT KILL TYPE normal", ":1\r\n")
	c.wantReply(c.master, "SET KEY new", "+OK\r\n")
	time.Sleep(10 * time.Second)
	c.wantReply(c.master, "GET KEY", redisconn.Bulk("new"))
}

// TestSimOneClientThatLeavesFailsNoOther although they share a commit whose outcome is open.
func TestSimOneClientThatLeavesFailsNoOther(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"INCR KEY", `EVAL "return redis.call('incr', KEYS[1])" 1 KEY`} {
		simcluster.InFakeTime(t, func(t *testing.T) {
			const clients = 8
			c := newFarCluster(t, 2)
			c.open()
			c.wantReply(c.master, "SET KEY 0", "+OK\r\n")
			c.Fabric.Isolate(c.master)
			var replies []<-chan string
			var lastID int
			for range clients {
				conn := c.fronts.dial(c.master)
				lastID = conn.MustReply(t, "CLIENT", "ID").Number()
				replies = append(replies, c.beginCommand(conn, command))
			}
			time.Sleep(300 * time.Millisecond)
			c.wantReply(c.master, fmt.Sprint("CLIENT KILL ID ", lastID), ":1\r\n")
			c.wantReply(c.Without(c.master)[0], "SET KEY 0", "+OK\r\n")
			c.Fabric.HealAll()
			for _, pending := range replies[:clients-1] {
				if reply := <-pending; !strings.HasPrefix(reply, ":") {
					t.Errorf("%s: got %q, want a number", command, reply)
				}
			}
			time.Sleep(10 * time.Second)
			c.wantReply(c.master, "GET KEY", redisconn.Bulk(fmt.Sprint(clients-1)))
		})
	}
}

func TestSimADistantNodeForwardsWrites(t *testing.T) {
	withSentinels(t, func(t *testing.T, c *farCluster) {
		follower := c.Without(c.master)[0]
		c.Fabric.SetNodeDelay(follower, 150*time.Millisecond)
		for i := range 200 { // outlasts an exemption from deadlines
			c.wantReply(follower, "INCR KEY", fmt.Sprintf(":%d\r\n", i+1))
		}
	})
}
