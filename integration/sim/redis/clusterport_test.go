package redis

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/keyslot"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/resp"
	"github.com/ringraft/ringraft/shard"
)

// withRedisPorts gives a node addresses whose host is its id.
func withRedisPorts(hash op.Hash) func(*shard.Config) {
	return func(cfg *shard.Config) {
		cfg.Hash = hash
		cfg.Redis = cfg.ID + ":6379"
		cfg.RedisCluster = cfg.ID + ":7000"
	}
}

// portName is the node's id for its first cluster port, and else an address.
func portName(node string, number int) string {
	return strings.TrimSuffix(fmt.Sprint(node, ":", number), ":7000")
}

func splitPortName(name string) (node string, number int) {
	node, digits, _ := strings.Cut(name, ":")
	number, _ = strconv.Atoi(digits)
	return node, max(number, 7000)
}

func nodeOf(port string) string {
	node, _ := splitPortName(port)
	return node
}

// listedPort returns the name of a node in CLUSTER SLOTS.
func listedPort(node redis.Reply) string {
	return portName(node.Items[0].Content(), node.Items[1].Number())
}

func (f *simFronts) clusterPorts(node string) []*simcluster.Front {
	front, _ := f.byNode.Load(node)
	return front.(*simcluster.Front).ClusterPorts
}

func (f *simFronts) dialClusterPort(name string) *redisconn.Conn {
	node, number := splitPortName(name)
	return f.clusterPorts(node)[number-7000].Dial()
}

// portCluster has one connection to each cluster port.
type portCluster struct {
	*farCluster
	conns map[string]*redisconn.Conn
}

func onClusterPorts(t *testing.T, nodes, groups int, tune func(*shard.Config), scenario func(*testing.T, *portCluster)) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := &portCluster{farCluster: spaceOut(simcluster.NewUnformed(t, nodes, groups)), conns: map[string]*redisconn.Conn{}}
		c.Tune = tune
		c.TuneFront = func(node *shard.Node, cfg *resp.ServerConfig) {
			cfg.Standalone = node.Status().Standalone
			cfg.Observer = masterObserver{node.Master()}
		}
		c.Form()
		c.fronts.serve()
		time.Sleep(8 * time.Second) // leaders move to their preferred replicas
		for id := range c.Nodes {
			c.connect(id)
		}
		scenario(t, c)
	})
}

func (c *portCluster) connect(node string) {
	for i, port := range c.fronts.clusterPorts(node) {
		c.conns[portName(node, 7000+i)] = port.Dial()
	}
}

// want sends a pipeline to a node, and checks how its replies begin.
func (c *portCluster) want(node, commands string, prefixes ...string) []redis.Reply {
	c.T.Helper()
	replies := c.exchange(c.conns[node], commands)
	for i, prefix := range prefixes {
		if !strings.HasPrefix(replies[i].Text, prefix) {
			c.T.Errorf("%s: reply %d to %q is %q, want %q", node, i, commands, replies[i].Text, prefix)
		}
	}
	return replies
}

func (c *portCluster) one(node, command string) redis.Reply {
	c.T.Helper()
	conn := c.conns[node]
	_ = conn.Socket.SetDeadline(time.Now().Add(suite.Timeout)) // it fails if the pipe is closed
	sendErr := conn.Send(strings.Fields(command)...)
	reply, err := conn.ReadReply()
	if sendErr != nil || err != nil || reply.Text[0] == '-' {
		c.T.Fatalf("%s at %s: %q, %v, %v", command, node, reply.Text, sendErr, err)
	}
	return reply
}

// table returns the master of each slot, as a node names it.
func (c *portCluster) table(node string) []string {
	masters, err := parseSlots(c.one(node, "CLUSTER SLOTS"))
	if err != nil {
		c.T.Fatalf("%s: %v", node, err)
	}
	return masters
}

// parseSlots refuses a reply to CLUSTER SLOTS unless it has each slot once.
func parseSlots(reply redis.Reply) (masters []string, err error) {
	for _, share := range reply.Items {
		if first := share.Items[0].Number(); first != len(masters) {
			return nil, fmt.Errorf("slot %d follows %d slots", first, len(masters))
		}
		for len(masters) <= share.Items[1].Number() {
			masters = append(masters, listedPort(share.Items[2]))
		}
	}
	if len(masters) != keyslot.Count {
		return nil, fmt.Errorf("%q has %d slots", reply.Text, len(masters))
	}
	return masters, nil
}

func (c *portCluster) masters() []string {
	return slices.Compact(slices.Sorted(slices.Values(c.table("n1"))))
}

func (c *portCluster) keyIn(group uint64) string {
	return string(workload.KeyOf(c.ClusterMap(), group))
}

func (c *portCluster) followerOf(id uint64) string {
	group, _ := c.ClusterMap().Group(id)
	i := slices.IndexFunc(group.Replicas, func(r placement.Replica) bool { return r.Node != c.Leader(id) })
	return group.Replicas[i].Node
}

// moveLeader returns the new leader. It stays for at least three seconds.
func (c *portCluster) moveLeader(group uint64) string {
	next := c.followerOf(group)
	if res := c.Do(clusterop.Transfer{Group: group, To: next}, op.Local); res.Err != nil {
		c.T.Fatal(res.Err)
	}
	time.Sleep(10 * farRoundTrip)
	return next
}

func movedTo(key, port string) string {
	node, number := splitPortName(port)
	return fmt.Sprintf("-MOVED %d %s:%d", keyslot.Of([]byte(key)), node, number)
}

func (c *portCluster) checkRoutes() {
	c.T.Helper()
	m := c.ClusterMap()
	leaders := map[uint64]string{}
	for _, g := range m.Groups {
		leaders[g.ID] = c.portOf(c.Leader(g.ID), g.ID)
	}
	for node := range c.conns {
		for slot, master := range c.table(node) {
			if leader := leaders[m.Slots[slot/4]]; master != leader {
				c.T.Fatalf("%s names %s for slot %d, want %s", node, master, slot, leader)
			}
		}
		for group, leader := range leaders {
			key := string(workload.KeyOf(m, group))
			if node != leader {
				moved := movedTo(key, leader)
				c.want(node, fmt.Sprintf("GET %s ; ASKING ; SET %[1]s 1 ; EVAL return 1 %[1]s", key), moved, "+OK", moved, moved)
			}
		}
	}
}

// checkRoles compares what all replies say about each node.
func (c *portCluster) checkRoles() (replicas int) {
	c.T.Helper()
	said := map[string]map[bool]string{}
	note := func(node string, master bool, where string) {
		if said[node] == nil {
			said[node] = map[bool]string{}
		}
		said[node][master] = where
	}
	for node := range c.conns {
		note(node, strings.Contains(c.one(node, "INFO replication").Text, "role:master"), "INFO")
		note(node, c.one(node, "ROLE").Items[0].Content() == "master", "ROLE")
		note(node, c.one(node, "HELLO").Items[11].Content() == "master", "HELLO")
		nodes := c.one(node, "CLUSTER NODES")
		for line := range strings.Lines(nodes.Content()) {
			fields := strings.Fields(line)
			isMaster := strings.Contains(fields[2], "master")
			address, _, _ := strings.Cut(fields[1], "@")
			note(portName(splitPortName(address)), isMaster, "NODES")
			if isMaster && strings.Contains(fields[2], "myself") {
				replicas += len(c.one(node, "CLUSTER REPLICAS "+fields[0]).Items)
			}
		}
		for _, share := range c.one(node, "CLUSTER SLOTS").Items {
			for i, listed := range share.Items[2:] {
				note(listedPort(listed), i == 0, "SLOTS")
			}
		}
		for _, shard := range c.one(node, "CLUSTER SHARDS").Items {
			for _, listed := range shard.Items[3].Items {
				note(portName(listed.Items[3].Content(), listed.Items[11].Number()), listed.Items[7].Content() == "master", "SHARDS")
			}
		}
	}
	for node, roles := range said {
		if len(roles) > 1 {
			c.T.Errorf("%s is a master in %s, and a replica in %s", node, roles[true], roles[false])
		}
	}
	return replicas
}

func TestSimClusterPortNamesTheLeaders(t *testing.T) {
	onClusterPorts(t, 6, 2, withRedisPorts(op.RedisHash), func(t *testing.T, c *portCluster) {
		c.checkRoutes()
		if replicas := c.checkRoles(); replicas != 0 {
			t.Errorf("%d replicas, want none beside several masters", replicas)
		}
		c.moveLeader(1)
		c.checkRoutes()
		c.Split(4)
		time.Sleep(time.Minute)
		c.checkRoutes()
		c.checkRoles()
		dead := c.Leader(2)
		c.Halt(dead)
		delete(c.conns, dead)
		time.Sleep(8 * time.Second)
		c.checkRoutes()
		c.checkRoles()
	})
}

func TestSimClusterPortOfStandaloneNodes(t *testing.T) {
	tune := func(cfg *shard.Config) {
		withRedisPorts(op.RedisHash)(cfg)
		cfg.Standalone = true
	}
	onClusterPorts(t, 3, 1, tune, func(t *testing.T, c *portCluster) {
		master := c.Leader(1)
		replica := c.followerOf(1)
		moved := movedTo("a", master)
		c.want(replica, "READONLY ; SET a 1 ; FLUSHALL", "+OK", moved, "-READONLY")
		for i := range 20 {
			c.want(master, fmt.Sprint("SET a ", i), "+OK")
			c.want(replica, "GET a ; DBSIZE", redisconn.Bulk(fmt.Sprint(i)), ":1")
		}
		c.want(replica, "READWRITE ; GET a", "+OK", moved)
		c.want(replica, "CLIENT SETINFO LIB-NAME jedis", "+OK")
		c.want(replica, "SET b 1 ; GET a", "+OK", redisconn.Bulk("19"))
		c.want(replica, "GET a", moved)
		plain := c.exchange(c.fronts.dial(replica), "MSET b 1 c 2 ; CLUSTER SLOTS")
		if plain[0].Text != "+OK\r\n" || !strings.Contains(plain[1].Text, "cluster support disabled") {
			t.Errorf("the plain port answers %v", plain)
		}

		blocked := c.fronts.dialClusterPort(master)
		if err := blocked.Send("BLPOP", "list", "0"); err != nil {
			t.Fatal(err)
		}
		c.want(master, "WATCH a ; MULTI ; INCR a", "+OK", "+OK", "+QUEUED")
		next := c.moveLeader(1)
		time.Sleep(2 * time.Second)
		c.want(master, "INCR a ; EXEC ; GET a", "+QUEUED", "*2", movedTo("a", next))
		c.want(next, "GET a", redisconn.Bulk("21"))
		if got, err := blocked.Read(); !strings.HasPrefix(got, movedTo("list", next)) {
			t.Errorf("the blocked client gets %q, %v; want MOVED", got, err)
		}
	})
}

func TestSimClusterPortEndsATransactionThatHasReadOtherSlots(t *testing.T) {
	onClusterPorts(t, 3, 1, withRedisPorts(op.RedisHash), func(_ *testing.T, c *portCluster) {
		master := c.Leader(1)
		c.want(master, "WATCH a ; TTL b", "+OK", ":-2")
		next := c.moveLeader(1)
		c.want(master, "MULTI ; INCR a ; EXEC ; GET a", "+OK", "+QUEUED", "*1", movedTo("a", next))
	})
}

// TestSimClusterPortRedirectsAReadBehindARedirectedWrite, although the node has become the master in between. The client repeats the write
// later, so the read would miss it.
func TestSimClusterPortRedirectsAReadBehindARedirectedWrite(t *testing.T) {
	onClusterPorts(t, 3, 1, withRedisPorts(op.RedisHash), func(t *testing.T, c *portCluster) {
		moved := movedTo("a", c.Leader(1))
		conn := c.conns[c.followerOf(1)]
		pipeline := string(redisconn.AppendRequests(nil, splitCommands(t, "SET a 1 ; PING ; GET a")))
		middle := strings.Index(pipeline, "PING")
		_, _ = io.WriteString(conn.Socket, pipeline[:middle]) // if it fails, so does the read
		next := c.moveLeader(1)
		for range 3 { // the node gets a lease
			c.pipeline(c.fronts.dial(next), "GET a")
			time.Sleep(3 * farRoundTrip)
		}
		_, _ = io.WriteString(conn.Socket, pipeline[middle:])
		replies, err := conn.ReadReplies(3)
		if err != nil || !strings.HasPrefix(replies[0].Text, moved) || !strings.HasPrefix(replies[2].Text, moved) {
			t.Errorf("got %q, %v; want %s for SET and GET", replies, err, moved)
		}
	})
}

func TestSimClusterPortGivesEachKeyOnce(t *testing.T) {
	t.Parallel()
	for name, tune := range map[string]func(*shard.Config){
		"redis":               withRedisPorts(op.RedisHash),
		"xxhash":              withRedisPorts(op.XXHash),
		"a range":             withRange(op.RedisHash, 4),
		"a range with xxhash": withRange(op.XXHash, 4),
		"a small range":       withRange(op.RedisHash, 2),
		"a leader without the port": func(cfg *shard.Config) {
			withRedisPorts(op.RedisHash)(cfg)
			if cfg.ID == "n2" {
				cfg.RedisCluster = ""
			}
		},
	} {
		t.Run(name, func(t *testing.T) { onClusterPorts(t, 5, 5, tune, checkEachKeyOnce) })
	}
}

func checkEachKeyOnce(t *testing.T, c *portCluster) {
	events := c.listenAtMasters("__keyevent@0__:set")
	table := c.table("n1")
	var keys []string
	for i := range 60 {
		key := fmt.Sprintf("{%d}%d", i/2, i)
		keys = append(keys, key)
		c.want(table[keyslot.Of([]byte(key))], "SET "+key+" 1", "+OK")
	}
	slices.Sort(keys)
	time.Sleep(time.Second)
	var scanned, inSlot []string
	slot := keyslot.Of([]byte("7"))
	for _, master := range c.masters() {
		found := contentsOf(c.one(master, fmt.Sprint("CLUSTER GETKEYSINSLOT ", slot, " 9")))
		c.want(master, fmt.Sprint("CLUSTER COUNTKEYSINSLOT ", slot), fmt.Sprint(":", len(found)))
		inSlot = append(inSlot, found...)
	}
	for _, master := range c.masters() {
		own := c.scan(master)
		scanned = append(scanned, own...)
		replies := c.want(master, "DBSIZE ; KEYS * ; INFO keyspace ; RANDOMKEY ; PING", fmt.Sprint(":", len(own), "\r"), fmt.Sprint("*", len(own), "\r"))
		if !strings.Contains(replies[2].Text, fmt.Sprint("keys=", len(own), ",")) || !slices.Contains(own, replies[3].Content()) {
			t.Errorf("%s has %q, but answers %q", master, own, replies[2:])
		}
		dump := c.dumpOf(master)
		dumped := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !strings.Contains(dump, key) })
		if !slices.Equal(dumped, slices.Sorted(slices.Values(own))) {
			t.Errorf("%s has %q, but dumps %q", master, own, dumped)
		}
		c.want(master, "FLUSHALL ; DBSIZE", "+OK", ":0")
	}
	slices.Sort(scanned)
	if heard := events(); !slices.Equal(scanned, keys) || !slices.Equal(heard, keys) || len(inSlot) != 2 {
		t.Errorf("scanned %q\nheard %q\nwant %q\nand %q in the slot of 7", scanned, heard, keys, inSlot)
	}
}

func (c *portCluster) dumpOf(node string) string {
	conn := c.fronts.dialClusterPort(node)
	c.pipeline(conn, "REPLCONF rdb-only 1")
	sendErr := conn.Send("SYNC")
	dump, err := io.ReadAll(conn.In)
	if sendErr != nil || err != nil {
		c.T.Fatal(sendErr, err)
	}
	return string(dump)
}

func contentsOf(array redis.Reply) (texts []string) {
	for _, item := range array.Items {
		texts = append(texts, item.Content())
	}
	return texts
}

func (c *portCluster) scan(node string) (keys []string) {
	for cursor := "0"; ; {
		page := c.one(node, "SCAN "+cursor+" COUNT 3")
		keys = append(keys, contentsOf(page.Items[1])...)
		cursor = page.Items[0].Content()
		if cursor == "0" {
			return keys
		}
	}
}

// listenAtMasters subscribes at each master. The function returns all messages so far, sorted.
func (c *portCluster) listenAtMasters(channel string) (heard func() []string) {
	var mu sync.Mutex
	var messages []string
	for _, master := range c.masters() {
		conn := c.fronts.dialClusterPort(master)
		c.pipeline(conn, "CONFIG SET notify-keyspace-events EA ; SUBSCRIBE "+channel)
		c.pipeline(c.fronts.dial(nodeOf(master)), "SUBSCRIBE __keyevent@0__:other") // so the plain port has events too
		go func() {
			for {
				_ = conn.Socket.SetDeadline(time.Time{}) // it fails if the pipe is closed
				push, err := conn.ReadReply()
				if err != nil {
					return
				}
				mu.Lock()
				messages = append(messages, push.Items[2].Content())
				mu.Unlock()
			}
		}()
	}
	return func() []string {
		time.Sleep(2 * time.Second)
		mu.Lock()
		defer mu.Unlock()
		return slices.Sorted(slices.Values(messages))
	}
}

func TestSimClusterPortSendsEachEventOnceWhileLeadersMove(t *testing.T) {
	onClusterPorts(t, 3, 6, withRedisPorts(op.RedisHash), func(t *testing.T, c *portCluster) {
		heard := c.listenAtMasters("__keyevent@0__:set")
		tag := c.keyIn(1)
		writer := c.fronts.dial("n1")
		written := map[string]bool{}
		var writing sync.WaitGroup
		writing.Go(func() {
			for i := range 400 {
				keys := []string{fmt.Sprintf("{%s}%d", tag, i), fmt.Sprint(i)}
				c.pipeline(writer, "SET "+keys[i%2]+" 1")
				written[keys[i%2]] = true
			}
		})
		for range 4 {
			c.moveLeader(1)
		}
		c.Split(8)
		writing.Wait()
		if got, want := heard(), slices.Sorted(maps.Keys(written)); !slices.Equal(got, want) {
			t.Errorf("%d events for %d keys", len(got), len(want))
		}
	})
}

func TestSimClusterPortDisconnectsListenersThatLackANewMaster(t *testing.T) {
	onClusterPorts(t, 3, 1, withRedisPorts(op.RedisHash), func(t *testing.T, c *portCluster) {
		master := c.Leader(1)
		c.want(master, "CONFIG SET notify-keyspace-events EA ; SUBSCRIBE __keyevent@0__:set", "+OK", "*3")
		c.moveLeader(1)
		wantClosed(t, "the listener", c.conns[master])
	})
}

func TestSimClusterPortBroadcastsAnInvalidationOnce(t *testing.T) {
	onClusterPorts(t, 3, 3, withRedisPorts(op.RedisHash), func(t *testing.T, c *portCluster) {
		for node := range c.conns {
			c.one(node, "HELLO 3")
			c.one(node, "CLIENT TRACKING ON BCAST")
		}
		c.pipeline(c.fronts.dial("n1"), "SET "+c.keyIn(2)+" 1")
		time.Sleep(time.Second)
		for node := range c.conns {
			next := c.one(node, "PING")
			if pushed := next.Text[0] == '>'; pushed != (node == c.Leader(2)) {
				t.Errorf("%s sends %q, and %s is the master", node, next, c.Leader(2))
			}
		}
	})
}

func TestSimClusterPortTakesWhatClientsSendToEachMaster(t *testing.T) {
	library := func(result int) string {
		return fmt.Sprintf("#!lua name=shop\nredis.register_function('f', function() return %d end)", result)
	}
	onClusterPorts(t, 5, 6, withRange(op.RedisHash, 5), func(t *testing.T, c *portCluster) {
		for _, step := range [][]string{
			{redisconn.Bulk("shop"), "FUNCTION", "LOAD", library(1)},
			{":1", "FCALL", "f", "0"},
			{"-ERR Library 'shop' already exists", "FUNCTION", "LOAD", library(2)},
			{redisconn.Bulk("shop"), "FUNCTION", "LOAD", "REPLACE", library(2)},
			{":2", "FCALL", "f", "0"},
			{"-ERR Library not found", "FUNCTION", "DELETE", "other"},
			{"+OK", "FUNCTION", "DELETE", "shop"},
			{"-ERR Function not found", "FCALL", "f", "0"},
			{"+OK", "FUNCTION", "FLUSH"},
			{"$40", "SCRIPT", "LOAD", "return 1"},
			{"+OK", "SCRIPT", "FLUSH"},
			{"+OK", "CONFIG", "SET", "maxmemory-policy", "noeviction"},
			{"+OK", "FLUSHDB"},
		} {
			var sending sync.WaitGroup
			for _, master := range c.masters() {
				sending.Go(func() {
					if got, err := c.conns[master].Do(step[1:]...); !strings.HasPrefix(got, step[0]) {
						t.Errorf("%q at %s: %q, %v; want %q", step[1:], master, got, err, step[0])
					}
				})
			}
			sending.Wait()
		}
	})
}

func TestSimClusterPortKeepsAFailureInItsGroup(t *testing.T) {
	onClusterPorts(t, 6, 2, withRedisPorts(op.RedisHash), func(t *testing.T, c *portCluster) {
		keys := strings.NewReplacer("sound", c.keyIn(1), "lost", c.keyIn(2))
		master := c.Leader(1)
		for _, replica := range c.ClusterMap().Groups[1].Replicas[1:] {
			c.Halt(replica.Node)
		}
		time.Sleep(15 * time.Second)
		const down = "-CLUSTERDOWN"
		const script = `EVAL "return redis.call('incr', KEYS[1])" 1 `
		c.want(master, keys.Replace("SET lost 1 ; INCR sound ; GET lost ; INCR sound ; GET sound"), down, ":1", down, ":2", redisconn.Bulk("2"))
		c.want(master, keys.Replace("GET lost ; INCR sound ; SET lost 1"), down, ":3", down)
		c.want(master, keys.Replace(script+"sound ; "+script+"lost ; "+script+"sound ; PUBLISH news 1"), ":4", down, ":5", ":0")
		c.want(master, "WAIT 2 1000 ; DBSIZE ; KEYS *", ":2", ":1", "*1")
		if info := c.one(master, "CLUSTER INFO").Text; !strings.Contains(info, "state:ok") || strings.Contains(info, "slots_fail:0") {
			t.Errorf("CLUSTER INFO is %q, want the state ok with failed slots", info)
		}
	})
}

func TestSimPipelinesOverAMastersGroupsNeedNoTwoPhaseCommit(t *testing.T) {
	tune := func(cfg *shard.Config) {
		withRedisPorts(op.RedisHash)(cfg)
		cfg.OneLeader = true
	}
	onClusterPorts(t, 3, 3, tune, func(_ *testing.T, c *portCluster) {
		scale := &scaleCluster{farCluster: c.farCluster, group: c.ClusterMap().Groups[0]}
		for _, test := range []scaleCase{
			{name: "100 SET", commands: hundredTimes("SET k%d 1"), rounds: 1, entries: 3},
			{name: "100 scripts", commands: hundredTimes(`EVAL "return redis.call('incr', KEYS[1])" 1 k%d`), rounds: 3, entries: 3},
		} {
			test.dial = dialMaster
			test.check(scale)
		}
	})
}
