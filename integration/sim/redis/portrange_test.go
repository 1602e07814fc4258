package redis

import (
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/keyslot"
	"github.com/ringraft/ringraft/placement/portrange"
	"github.com/ringraft/ringraft/shard"
)

// withRange is withRedisPorts with several cluster ports.
func withRange(hash op.Hash, ports int) func(*shard.Config) {
	var tables sync.Map
	return func(cfg *shard.Config) {
		withRedisPorts(hash)(cfg)
		saved, _ := tables.LoadOrStore(cfg.ID, portrange.Table{})
		save := func(table portrange.Table) error {
			tables.Store(cfg.ID, table)
			return nil
		}
		cfg.ClusterPorts = portrange.NewAssigner(ports, saved.(portrange.Table), save, slog.New(slog.DiscardHandler))
	}
}

// portOf returns the name of a replica's cluster port.
func (c *farCluster) portOf(node string, group uint64) string {
	return portName(node, 7000+c.Nodes[node].Node.Front().Roster().View().Members[node].Ports.IndexOf(group))
}

// shards returns the slots of each id and address in CLUSTER NODES. A replica has those of its master.
func (c *portCluster) shards(port string) map[string]string {
	lines := map[string][]string{}
	for line := range strings.Lines(c.one(port, "CLUSTER NODES").Content()) {
		fields := strings.Fields(line)
		lines[fields[0]] = fields
	}
	slots := map[string]string{}
	for id, fields := range lines {
		master := fields
		if fields[3] != "-" {
			master = lines[fields[3]]
		}
		slots[id+" "+fields[1]] = strings.Join(master[8:], " ")
	}
	return slots
}

func TestSimARangeShowsRestartsAsFailovers(t *testing.T) {
	onClusterPorts(t, 3, 4, withRange(op.RedisHash, 6), func(t *testing.T, c *portCluster) {
		c.checkRoutes()
		before := c.shards("n1")
		shardID := c.one("n1", "CLUSTER MYSHARDID").Text
		watch := func(port string) {
			for range 40 {
				if now := c.shards(port); !maps.Equal(now, before) || c.one(port, "CLUSTER MYSHARDID").Text != shardID {
					t.Fatalf("%s shows other shards:\n%.60q, want\n%.60q", port, now, before)
				}
				time.Sleep(200 * time.Millisecond)
			}
		}
		for _, pair := range [][2]string{{"n1", "n2"}, {"n2", "n3"}} {
			c.Halt(pair[0])
			watch(pair[1])
			c.Restart(pair[0])
			c.fronts.serve()
			c.connect(pair[0])
			watch(pair[0])
		}
		if replicas := c.checkRoles(); replicas != 8 || len(before) != 12 {
			t.Errorf("%d replicas among %d nodes, want 8 among 12", replicas, len(before))
		}
	})
}

func TestSimEachFollowerInARangeAnswersFreshReads(t *testing.T) {
	tune := withRange(op.RedisHash, 4)
	inOwnZone := func(cfg *shard.Config) {
		tune(cfg)
		cfg.Zone = "zone-" + cfg.ID
	}
	onClusterPorts(t, 3, 3, inOwnZone, func(t *testing.T, c *portCluster) {
		key := c.keyIn(2)
		master := c.portOf(c.Leader(2), 2)
		for _, node := range c.Without(c.Leader(2)) {
			replica := c.portOf(node, 2)
			c.want(replica, "GET "+key+" ; READONLY ; DEL "+key+" ; GET "+c.keyIn(1), movedTo(key, master), "+OK", "-MOVED", "-MOVED")
			for i := range 10 {
				c.want(master, fmt.Sprint("SET ", key, " ", i), "+OK")
				c.want(replica, "GET "+key, redisconn.Bulk(fmt.Sprint(i)))
			}
			zone := "zone-" + node
			for command, want := range map[string]string{
				"INFO server":    "availability_zone:" + zone + "\r\n",
				"HELLO":          redisconn.Bulk("availability_zone") + redisconn.Bulk(zone),
				"CLUSTER SHARDS": redisconn.Bulk("availability-zone") + redisconn.Bulk(zone),
			} {
				got, _ := c.conns[replica].Do(strings.Fields(command)...)
				if !strings.Contains(got, want) {
					t.Errorf("%s at %s has no %q", command, replica, want)
				}
			}
		}
	})
}

func TestSimARangeThatGetsTooSmallLosesNothing(t *testing.T) {
	onClusterPorts(t, 3, 2, withRange(op.RedisHash, 3), func(t *testing.T, c *portCluster) {
		c.pipeline(c.fronts.dial("n1"), hundredTimes("SET k%d 1"))
		c.Split(5)
		time.Sleep(time.Minute)
		c.checkRoutes()
		c.checkRoles()
		table := c.table("n1")
		for i := range 100 {
			key := fmt.Sprint("k", i)
			c.want(table[keyslot.Of([]byte(key))], "INCR "+key, ":2")
		}
		if missing := c.StatusOf("n1").MissingPorts; missing != 2 {
			t.Errorf("%d missing ports, want 2", missing)
		}
	})
}

// pushes returns what a subscriber has got: the kind and the last part of each push.
func (c *portCluster) pushes(conn *redisconn.Conn) (got []string) {
	time.Sleep(2 * time.Second)
	_ = conn.Socket.SetDeadline(time.Time{}) // if these fail, so does the read
	_ = conn.Send("PING")
	for {
		push, err := conn.ReadReply()
		if err != nil {
			c.T.Fatal(err)
		}
		if len(push.Items) < 3 {
			return got
		}
		last := strings.Fields(push.Items[len(push.Items)-1].Text)
		got = append(got, push.Items[0].Content()+" "+last[len(last)-1])
	}
}

func TestSimShardSubscriptionsEndWhenALeaderLeavesASinglePort(t *testing.T) {
	onClusterPorts(t, 3, 6, withRedisPorts(op.RedisHash), func(t *testing.T, c *portCluster) {
		channel := c.keyIn(1)
		old := c.Leader(1)
		c.want(old, "SSUBSCRIBE "+channel+" ; SSUBSCRIBE {"+channel+"}2", "*3", "*3")
		plain := c.fronts.dial(old)
		c.pipeline(plain, "SSUBSCRIBE "+channel)
		goRedis := c.fronts.dialClusterPort(old)
		c.pipeline(goRedis, "CLIENT SETINFO LIB-NAME go-redis(,go1.26) ; SSUBSCRIBE "+channel)
		next := c.moveLeader(1)
		c.want(next, "SPUBLISH "+channel+" news", ":2")
		if got := fmt.Sprint(c.pushes(c.conns[old])); got != "[sunsubscribe :1 sunsubscribe :0]" {
			t.Errorf("the subscriber got %s", got)
		}
		c.want(old, "SSUBSCRIBE "+channel+" ; DBSIZE", movedTo(channel, next), ":0")
		if got := fmt.Sprint(c.pushes(plain), c.pushes(goRedis)); got != "[smessage news] [smessage news]" {
			t.Errorf("the subscriber at the plain port and go-redis got %s", got)
		}
	})
}

func TestSimShardSubscriptionsInARangeEndOnlyWithASplit(t *testing.T) {
	onClusterPorts(t, 3, 1, withRange(op.RedisHash, 2), func(t *testing.T, c *portCluster) {
		subscribers := map[string]*redisconn.Conn{}
		for _, node := range c.Without("") {
			subscribers[node] = c.fronts.dialClusterPort(node)
			c.pipeline(subscribers[node], hundredTimes("SSUBSCRIBE c%d"))
		}
		c.want(c.moveLeader(1), "SPUBLISH c0 first", ":3")
		c.Split(2)
		want := []string{"smessage first"}
		var messages []string
		for i := range 100 {
			m := c.ClusterMap()
			if m.GroupOf(m.SlotOf(fmt.Append(nil, "c", i))) == 1 {
				messages = append(messages, fmt.Sprint("smessage ", i))
			} else {
				want = append(want, fmt.Sprint("sunsubscribe :", 100-len(want)))
			}
		}
		time.Sleep(5 * time.Second)
		c.pipeline(c.fronts.dial("n1"), hundredTimes("SPUBLISH c%d %[1]d"))
		want = append(want, messages...)
		for node, conn := range subscribers {
			if got := c.pushes(conn); !slices.Equal(got, want) {
				t.Errorf("%s sent %q, want %q", node, got, want)
			}
		}
		c.want("n1", "PUBSUB SHARDCHANNELS", fmt.Sprint("*", len(messages), "\r"))
		c.want("n1:7001", "PUBSUB SHARDCHANNELS", "*0")
	})
}

func TestSimEachPortInARangeHasTheEventsOfItsGroup(t *testing.T) {
	onClusterPorts(t, 3, 2, withRange(op.RedisHash, 2), func(t *testing.T, c *portCluster) {
		master := c.portOf(c.Leader(2), 2)
		want := map[string]string{
			master:                       "[pmessage keymiss pmessage set pmessage expire pmessage expired]",
			c.portOf(c.followerOf(2), 2): "[pmessage set pmessage expire pmessage del]",
			c.portOf(c.Leader(2), 1):     "[]",
		}
		for port := range want {
			c.want(port, "CONFIG SET notify-keyspace-events KAm ; PSUBSCRIBE __keyspace@0__:*", "+OK", "*3")
		}
		writer := c.fronts.dialClusterPort(master)
		c.pipeline(writer, "GET "+c.keyIn(2))
		c.pipeline(writer, "SET "+c.keyIn(2)+" 1 PX 500")
		for port, events := range want {
			if got := fmt.Sprint(c.pushes(c.conns[port])); got != events {
				t.Errorf("%s sent %s, want %s", port, got, events)
			}
		}
	})
}

func TestSimThePortsOfARangeAddUpToTheirNode(t *testing.T) {
	onClusterPorts(t, 3, 3, withRange(op.RedisHash, 4), func(t *testing.T, c *portCluster) {
		for group := uint64(1); group <= 3; group++ {
			key, master := c.keyIn(group), c.portOf(c.Leader(group), group)
			for range group {
				c.want(master, "SET "+key+" value ; EVAL redis.call('get',KEYS[1]) 1 "+key, "+OK", "$-1")
			}
			c.want(master, "SET {"+key+"}:brief value PX 1", "+OK")
		}
		time.Sleep(5 * time.Second)
		figure := func(conn *redisconn.Conn, field string) int {
			match := regexp.MustCompile(`\n` + field + `(\d+)`).FindStringSubmatch(conn.Must(t, "INFO", "all"))
			if match == nil {
				return 0
			}
			number, _ := strconv.Atoi(match[1]) // it has only digits
			return number
		}
		for _, field := range []string{"used_memory:", "maxmemory:", "expired_keys:", "keyspace_hits:", "cmdstat_set:calls=", "cmdstat_get:calls="} {
			inPorts, inNodes := 0, 0
			for node := range c.Nodes {
				inNodes += figure(c.fronts.dial(node), field)
				for group := uint64(1); group <= 3; group++ {
					inPorts += figure(c.conns[c.portOf(node, group)], field)
				}
			}
			if inPorts != inNodes || inNodes == 0 {
				t.Errorf("%s is %d at all ports, and %d at all nodes", field, inPorts, inNodes)
			}
		}
		port := c.conns[c.portOf("n1", 1)]
		if clients, resident := figure(port, "connected_clients:"), figure(port, "used_memory_rss:"); clients != 1 || resident != 0 {
			t.Errorf("a port has %d clients and an RSS of %d; want 1, and none", clients, resident)
		}
	})
}
