package migrate

import (
	"crypto/tls"
	"fmt"
	"net"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/short"
)

// startRedisCluster returns three masters with 100 keys each, and then spare nodes. The masters have the hash tags b, c and a.
func startRedisCluster(t *testing.T, spares int) (nodes []*testServer) {
	t.Helper()
	for i := range 3 + spares {
		bus := cluster.FreePort(t)
		node := startRedis(t, "--cluster-enabled", "yes", "--cluster-port", bus, "--notify-keyspace-events", "AE")
		node.do("CLUSTER", "SET-CONFIG-EPOCH", i+1)
		if i < 3 {
			node.do("CLUSTER", "ADDSLOTSRANGE", i*redisSlots/3, (i+1)*redisSlots/3-1)
		}
		host, port, _ := net.SplitHostPort(node.Address)
		for _, earlier := range nodes {
			earlier.do("CLUSTER", "MEET", host, port, bus)
		}
		nodes = append(nodes, node)
	}
	for _, node := range nodes {
		node.await("cluster_state:ok", "CLUSTER", "INFO")
	}
	for i, tag := range []string{"{b}", "{c}", "{a}"} {
		nodes[i].do("EVAL", "for i = 1, 100 do redis.call('SET', KEYS[1] .. i, i, 'EX', 1000) end", 1, tag)
		nodes[i].do("FUNCTION", "LOAD", libraryNamed("everywhere"))
	}
	return nodes
}

// migrateKeys moves all keys of a hash tag to another master. assign completes the migration of their slot.
func migrateKeys(tag string, from, to *testServer) (assign func(nodes ...*testServer)) {
	slot := slotOf([]byte(tag))
	id := to.do("CLUSTER", "MYID")
	to.do("CLUSTER", "SETSLOT", slot, "IMPORTING", from.do("CLUSTER", "MYID"))
	from.do("CLUSTER", "SETSLOT", slot, "MIGRATING", id)
	keys, err := redis.Values(from.conn.Do("CLUSTER", "GETKEYSINSLOT", slot, 1000))
	mustSucceed(from.t, err)
	host, port, _ := net.SplitHostPort(to.Address)
	from.do("MIGRATE", append([]any{host, port, "", 0, patience.Milliseconds(), "KEYS"}, keys...)...)
	return func(nodes ...*testServer) {
		for _, node := range append([]*testServer{to}, nodes...) {
			node.do("CLUSTER", "SETSLOT", slot, "NODE", id)
		}
	}
}

func TestRedisClusterMovesThroughAFlushAndAFailover(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes, c := startRedisCluster(t, 1), startCluster(t)
	seed, replica := nodes[0], nodes[3]
	replica.do("CLUSTER", "REPLICATE", seed.do("CLUSTER", "MYID"))
	replica.await("master_link_status:up", "INFO")
	r, err := Check(t.Context(), seed.whole(), 0, c.open())
	mustSucceed(t, err)
	wantTexts(t, fmt.Sprint(r.Keys, len(r.Sources), r.Problems), "300 3 []")

	wait := c.follow(Follow{From: seed.whole()})
	nodes[1].do("FLUSHALL")
	seed.doEach("INCR {b}n", "WAIT 2 0")
	replica.doEach("CONFIG SET masterauth wrong", "CLIENT KILL TYPE master")
	seed.doEach("SET {b}lost-by-redis 1", "WAIT 1 0")
	_, _ = seed.conn.Do("SHUTDOWN", "NOSAVE", "NOW") // it does not answer
	replica.doEach("CLUSTER FAILOVER TAKEOVER", "INCR {b}n")
	c.await("2", "GET", "{b}n")
	c.awaitFollowing()
	c.finish(wait)
	c.wantEqual(replica.whole(), 201)
	c.wantNotes("has failed over to " + replica.Address)
	wantTexts(t, nodes[2].do("INFO", "stats"), "sync_full:1\r")
	wantTexts(t, Back{To: replica.into(0), Replace: true}.Run(t.Context(), c.open()), "only to a standalone Redis")
}

func TestReshardingLosesNoKey(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for name, scan := range map[string]bool{"psync": false, "scan": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes, other, c := startRedisCluster(t, 0), startRedis(t), startCluster(t)
			other.do("SET", "{b}1", "other")
			sources := Sources{other.into(0), nodes[1].into(3)}
			wait := c.follow(Follow{From: sources, Scan: scan})
			assign := migrateKeys("b", nodes[0], nodes[2])
			c.awaitProblem("resharded")
			wantTexts(t, Finish(t.Context(), c.open(), false), "not complete")
			wantTexts(t, c.follow(Follow{From: sources})(), "are moving")
			assign(nodes...)
			nodes[2].do("INCR", "{b}1")
			c.awaitFollowing()
			c.finish(wait)
			c.want("2", "GET", "@db3:{b}1")
			c.wantEqual(sources, 301)
		})
	}
}

// The slots are the same afterwards, so only the streams show that keys have moved.
func TestSlotThatReturnsWhileFollowIsAwayLosesNoKey(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes, c := startRedisCluster(t, 0), startCluster(t)
	f := Follow{From: nodes[0].whole()}
	wait := c.follow(f)
	j := c.open().journal(journalName)
	defer j.close()
	mustSucceed(t, j.claim(t.Context(), func() error { return nil }))
	wantTexts(t, wait(), "this one stops")
	migrateKeys("b", nodes[0], nodes[2])(nodes...)
	migrateKeys("b", nodes[2], nodes[0])(nodes...)
	wait = c.follow(f)
	nodes[2].await("sync_full:2", "INFO", "stats")
	c.awaitFollowing()
	c.finish(wait)
	c.wantEqual(f.From, 300)
}

func TestSlotsAreThoseOfRedis(t *testing.T) {
	for name, want := range map[string]int{"123456789": 12739, "foo{bar}{zap}": 5061, "foo{}{bar}": 8363, "": 0} {
		if got := slotOf([]byte(name)); got != want {
			t.Errorf("the slot of %q is %d, want %d", name, got, want)
		}
	}
}

const someNodes = `b ::1:7001@17001,b.example master - 0 0 2 connected 1-99 101-16383
a :7000@17000 myself,master - 0 0 1 connected 0 100 [100->-b]
c 127.0.0.1:7002@17002,,shard-id=1 slave a 0 0 1 connected
`

func TestMastersGetTheLoginOfTheSeed(t *testing.T) {
	seed := Source{Server: Server{Address: "seed.example:7000", Password: "p", TLS: new(tls.Config)}}
	l, migrating, err := seed.parseNodes(someNodes)
	mustSucceed(t, err)
	got := fmt.Sprint(migrating, l.slots())
	for _, s := range l.shards {
		got += fmt.Sprint([]string{s.Address, s.TLS.ServerName, s.Password})
	}
	wantTexts(t, got, "true [0-0,100-100 1-99,101-16383][seed.example:7000 seed.example p][[::1]:7001 b.example p]")
	_, _, err = seed.parseNodes("a :7000@17000 myself,master - 0 0 1 connected 0-99")
	wantTexts(t, err, "100 of 16384")
}

func FuzzClusterNodes(f *testing.F) {
	f.Add(someNodes)
	f.Fuzz(func(t *testing.T, text string) {
		l, _, err := Source{}.parseNodes(text)
		if err == nil && len(l.slots()) == 0 {
			t.Fatal("a Redis Cluster has no master")
		}
	})
}
