package redis

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/server/resp"
	"github.com/ringraft/ringraft/shard"
	callerpkg "github.com/ringraft/ringraft/transport/caller"
)

// Redis clients at a node that has no replica of their keys' group.

func inRemoteGroup(t *testing.T, run func(t *testing.T, c *scaleCluster)) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) { run(t, newScaleCluster(t, 5, 3)) })
}

// serveUsers starts the fronts again, with the users of the cluster.
func (c *scaleCluster) serveUsers() {
	c.TuneFront = func(node *shard.Node, cfg *resp.ServerConfig) { cfg.Users = node.Users() }
	for _, s := range c.Nodes {
		s.Ending()
		s.Ending = nil
	}
	c.fronts.serve()
}

// taggedClient is a roundsClient for commands with {t}.
type taggedClient struct {
	roundsClient
	tag string
}

func (c *scaleCluster) connect(node string) taggedClient {
	return taggedClient{roundsClient{c.T, c.fronts.dial(node)}, c.tag}
}

func (c taggedClient) split(commands string) []string {
	return strings.Split(strings.ReplaceAll(commands, "{t}", c.tag), " ; ")
}

func (c taggedClient) run(commands string) string { return c.roundsClient.run(c.split(commands)...) }

func (c taggedClient) want(reply, commands string) {
	c.t.Helper()
	c.roundsClient.want(c.split(reply)[0], c.split(commands)...)
}

// onJob calls do before a leader handles a forwarded job.
func (c *scaleCluster) onJob(do func()) { c.onJobCall(func([]byte) { do() }) }

func (c *scaleCluster) onJobCall(do func(request []byte)) {
	const callFront = 25
	c.Lag.Store(new(func(request []byte) {
		if kindOfCall(request) == callFront && bytes.HasPrefix(request[1:], []byte{'j'}) {
			do(request)
		}
	}))
}

// repeatUntilStopped calls step again and again, on a goroutine of its own.
func repeatUntilStopped(step func()) (stop func()) {
	var stopped atomic.Bool
	var running sync.WaitGroup
	running.Go(func() {
		for !stopped.Load() {
			step()
		}
	})
	return func() {
		stopped.Store(true)
		running.Wait()
	}
}

// TestSimAForwardedScriptRunsOnceAndKeepsItsReply, wherever on its way the leader fails.
func TestSimAForwardedScriptRunsOnceAndKeepsItsReply(t *testing.T) {
	inRemoteGroup(t, func(t *testing.T, c *scaleCluster) {
		var forwarded atomic.Int64
		c.onJob(func() { forwarded.Add(1) })
		client := c.connect(c.entry)
		jobs := 0
		addJob := func() {
			jobs++
			client.want(strconv.Itoa(jobs), evalJob)
		}
		faults := []func(leader string){
			c.Halt,
			c.Fabric.Isolate,
			func(leader string) { c.Fabric.Reset(leader, c.entry) },
			func(leader string) {
				c.Do(clusterop.Transfer{Group: c.group.ID, To: c.followerBeside(leader)}, op.Local)
			},
		}
		for _, fault := range faults {
			for delay := farRoundTrip / 4; delay < 2*farRoundTrip; delay += farRoundTrip / 2 {
				addJob()
				leader := c.Leader(c.group.ID)
				var adding sync.WaitGroup
				adding.Go(addJob)
				time.Sleep(delay)
				fault(leader)
				adding.Wait()
				c.Fabric.HealAll()
				if c.Nodes[leader].Node == nil {
					c.Restart(leader)
					c.fronts.serve()
				}
				time.Sleep(3 * time.Second)
				c.WaitReady()
			}
		}
		client.want(strconv.Itoa(jobs), "LLEN {t}wait")
		if forwarded.Load() < int64(jobs)/2 {
			t.Errorf("%d of %d scripts reached a leader", forwarded.Load(), jobs)
		}
	})
}

func (c *scaleCluster) followerBeside(leader string) string {
	if first := c.group.Replicas[0].Node; first != leader {
		return first
	}
	return c.group.Replicas[1].Node
}

// TestSimALateForwardedScriptDoesNothing after its sender has run it, even behind a flush.
func TestSimALateForwardedScriptDoesNothing(t *testing.T) {
	inRemoteGroup(t, func(t *testing.T, c *scaleCluster) {
		const delay = 4 * time.Second
		leader := c.Nodes[c.Leader(c.group.ID)].Node
		var answered atomic.Bool
		c.onJobCall(func(request []byte) {
			time.Sleep(delay)
			// The call's deadline refuses it now. This copy stands for one that has stalled behind that check.
			const deadlineBytes = 9
			untimed := append([]byte{byte(kindOfCall(request))}, request[1:len(request)-deadlineBytes]...)
			_, err := leader.PeerHandler().HandleCall(t.Context(), shard.Caller{Node: c.entry, Member: true}, untimed)
			answered.Store(err == nil)
		})
		client := c.connect(c.entry)
		client.want("1", evalJob)
		client.want("OK", "FLUSHALL")
		time.Sleep(delay)
		if !answered.Load() {
			t.Error("the leader has not looked at the late script")
		}
		client.want("0", "EXISTS {t}id")
	})
}

// TestSimForwardedCommandsReplyAsAtTheLeader, also those that the leader declines.
func TestSimForwardedCommandsReplyAsAtTheLeader(t *testing.T) {
	inRemoteGroup(t, func(t *testing.T, c *scaleCluster) {
		c.serveUsers()
		m := c.ClusterMap()
		incrThen := func(body string) string { return `EVAL "redis.call('incr', KEYS[1]) ` + body + `" 1 {t}n` }
		program := []string{
			"FLUSHALL", evalJob, "HELLO 3 ; MULTI ; HSET {t}h a 1 ; HGETALL {t}h ; INCR {t}h ; GET {t}none ; EXEC",
			"SELECT 1 ; " + evalJob, "KEYS *job*", "SELECT 0 ; GET {t}id",
			"WATCH {t}id {t}none ; MULTI ; INCR {t}id ; EXEC",
			"WATCH {t}id ; INCR {t}id ; MULTI ; INCR {t}id ; EXEC",
			"WATCH {t}none ; SET {t}none 1", "DEL {t}none", "MULTI ; INCR {t}id ; EXEC",
			`EVAL "(" 1 {t}n`, "EVALSHA " + strings.Repeat("0", 40) + " 1 {t}n", "FCALL none 1 {t}n",
			incrThen("error('late')"), incrThen("return redis.call('ping')"),
			evalJob + " ; " + incrThen("return string.rep('x', 20000)") + " ; " + evalJob,
			incrThen("return redis.call('incr', '" + string(workload.KeyOf(m, m.Groups[1].ID)) + "')"),
			"GET {t}n", "DBSIZE",
		}
		local := c.connect(c.Leader(c.group.ID))
		remote := c.connect(c.entry)
		compare := func(program ...string) {
			var replies []string
			for _, commands := range program {
				replies = append(replies, local.run(commands))
			}
			for i, commands := range program {
				remote.want(replies[i], commands)
			}
		}
		compare(program...)

		local.want("OK", "ACL SETUSER root on >a-long-password-1 ~* &* +@all")
		local.want("OK", "AUTH root a-long-password-1 ; ACL SETUSER worker on >a-long-password-2 ~{t}n* +@read +@write +@scripting -lpush")
		time.Sleep(time.Second)
		var forwarded atomic.Int64
		c.onJob(func() { forwarded.Add(1) })
		compare("AUTH worker a-long-password-2", incrThen("return 1"), incrThen("return redis.call('get', '{t}id')"), incrThen("return redis.call('lpush', '{t}new', 1)"))
		if forwarded.Load() != 3 {
			t.Errorf("%d of the worker's scripts were forwarded, want 3", forwarded.Load())
		}
	})
}

// TestSimAForwardedScriptReachesOtherClientsInOrder: subscribers, and blocked clients.
func TestSimAForwardedScriptReachesOtherClientsInOrder(t *testing.T) {
	inRemoteGroup(t, func(t *testing.T, c *scaleCluster) {
		client := c.connect(c.entry)
		for _, m := range c.Init {
			other := c.connect(m.ID)
			var popping sync.WaitGroup
			popping.Go(func() { other.run("BLPOP {t}wait 5") })
			time.Sleep(200 * time.Millisecond)
			client.want("0", evalJob+" ; LLEN {t}wait")
			popping.Wait()

			other.run("SUBSCRIBE news")
			client.run("PUBLISH news a")
			client.want("1", `EVAL "redis.call('incr', KEYS[1]) return redis.call('publish', 'news', 'b')" 1 {t}n`)
			client.run("PUBLISH news c")
			for _, want := range []string{"a", "b", "c"} {
				if got, _ := other.Read(); !strings.HasSuffix(got, redisconn.Bulk(want)) {
					t.Errorf("the subscriber at %s gets %q, want %s", m.ID, got, want)
				}
			}
			other.run("UNSUBSCRIBE")
		}
	})
}

func TestSimScriptsRunWithoutARedisPortAtTheLeader(t *testing.T) {
	inRemoteGroup(t, func(t *testing.T, c *scaleCluster) {
		for _, r := range c.group.Replicas {
			c.Halt(r.Node)
			c.Restart(r.Node)
		}
		time.Sleep(5 * time.Second)
		client := c.connect(c.entry)
		client.want("1", evalJob)
		client.want("2", evalJob)
	})
}

// TestSimAKnownScriptIsSharedAgain after a flush, and with a node that has restarted.
func TestSimAKnownScriptIsSharedAgain(t *testing.T) {
	inRemoteGroup(t, func(t *testing.T, c *scaleCluster) {
		const load = `SCRIPT LOAD "return 1"`
		client := c.connect("n1")
		exists := "SCRIPT EXISTS " + client.run(load)
		c.connect("n2").want("0", "SCRIPT FLUSH ; "+exists)
		client.run(load)
		c.connect("n2").want("1", exists)
		c.Halt("n2")
		c.Restart("n2")
		c.fronts.serve()
		time.Sleep(3 * time.Second)
		client.run(load)
		c.connect("n2").want("1", exists)
	})
}

// TestSimReadsOfManyKeysWriteNothingBesideABusyGroup, at any node.
func TestSimReadsOfManyKeysWriteNothingBesideABusyGroup(t *testing.T) {
	inRemoteGroup(t, func(t *testing.T, c *scaleCluster) {
		writer := c.connect(c.Leader(c.group.ID))
		stop := repeatUntilStopped(func() { writer.run("INCR {t}hits ; INCR {t}views") })
		before := c.logLengths()
		for _, m := range c.Init {
			reader := c.fronts.dial(m.ID)
			for range 3 {
				c.send(reader, "MGET {t}hits"+hundredKeys("")+" ; EXISTS {t}hits {t}views"+hundredKeys(""))
			}
		}
		stop()
		for _, g := range c.ClusterMap().Groups[1:] {
			if added := c.logLengths()[g.ID] - before[g.ID]; added > 0 {
				t.Errorf("reads have added %d entries to group %d", added, g.ID)
			}
		}
	})
}

// TestSimMGetOfABusyKeyShowsOneInstant. Its value is read late, after a write of the other key and then of itself. Its level
// keeps it out of read batches.
func TestSimMGetOfABusyKeyShowsOneInstant(t *testing.T) {
	inRemoteGroup(t, func(t *testing.T, c *scaleCluster) {
		m := c.ClusterMap()
		quiet := string(workload.KeyOf(m, m.Groups[1].ID))
		writer := c.connect(c.Leader(c.group.ID))
		c.Fabric.SetDelay(farRoundTrip / 10)
		writer.run("SET " + quiet + " 0 ; SET {t}busy 0")
		readOfValue := op.Append(nil, op.MGet{Keys: [][]byte{[]byte(c.tag + "busy")}})
		var delayed atomic.Bool
		c.Lag.Store(new(func(request []byte) {
			if !bytes.Contains(request, readOfValue) || delayed.Load() {
				return
			}
			delayed.Store(true)
			time.Sleep(farRoundTrip)
			writer.run("SET " + quiet + " 1")
			writer.run("SET {t}busy 1")
		}))
		c.connect(c.entry).want("1 1", "READMODE linearizable ; MGET {t}busy "+quiet)
	})
}

// TestSimATrackedKeyOfARemoteGroupIsKeptUntilItChanges, also after the group's feed has stopped.
func TestSimATrackedKeyOfARemoteGroupIsKeptUntilItChanges(t *testing.T) {
	inRemoteGroup(t, func(t *testing.T, c *scaleCluster) {
		writer := c.connect(c.Leader(c.group.ID))
		reader := c.connect(c.entry)
		writer.run("SET {t}a 0")
		reader.want("OK", "HELLO 3 ; CLIENT TRACKING ON")
		for i, idle := range []time.Duration{0, 3 * time.Second} {
			reader.want(strconv.Itoa(i), "GET {t}a")
			time.Sleep(idle)
			reader.want("PONG", "PING")
			writer.run("INCR {t}a")
			_ = reader.Socket.SetReadDeadline(time.Now().Add(10 * time.Second))
			if got, err := reader.Read(); !strings.HasSuffix(got, redisconn.Bulk(c.tag+"a")) {
				t.Fatalf("after %v: got %q, %v; want the key's invalidation", idle, got, err)
			}
			time.Sleep(2 * time.Second)
		}
	})
}

// TestSimBlockedClientsShareTheirCalls. Each is served, also after a failover and a split.
func TestSimBlockedClientsShareTheirCalls(t *testing.T) {
	inRemoteGroup(t, func(t *testing.T, c *scaleCluster) {
		const clients = 300
		kinds := [][2]string{
			{"BLPOP %s 60", "RPUSH %s found"}, {"BZPOPMIN %s 60", "ZADD %s 1 found"},
			{"XREAD BLOCK 60000 STREAMS %s 0", "XADD %s * a found"}, {"BLMOVE %s {%[1]s}to LEFT LEFT 60", "RPUSH %s found"},
		}
		m := c.ClusterMap()
		var pushes []op.Op
		var waiting sync.WaitGroup
		for i := 0; len(pushes) < clients; i++ {
			key := fmt.Appendf(nil, "inbox:%d", i)
			if m.GroupOf(m.SlotOf(key)) != c.group.ID {
				continue
			}
			kind := kinds[len(pushes)%len(kinds)]
			push := bytes.Fields(fmt.Appendf(nil, kind[1], key))
			pushes = append(pushes, op.Element{Key: key, Name: bytes.ToLower(push[0]), Args: push[2:]}) // unlike a Redis client, it wakes nobody itself
			client := c.connect(c.entry)
			waiting.Go(func() {
				if got := client.run(fmt.Sprintf(kind[0], key)); !strings.Contains(got, "found") {
					t.Errorf("the client at %s gets %q", key, got)
				}
			})
		}
		time.Sleep(time.Second)
		idle := c.measure(func() { time.Sleep(op.MaxWait * time.Millisecond) })
		if len(idle.calls) > clients/2 {
			t.Errorf("%d blocked clients cause %d calls", clients, len(idle.calls))
		}
		for i, push := range pushes {
			switch i {
			case clients / 3:
				leader := c.Leader(c.group.ID)
				c.Halt(leader)
				c.Restart(leader)
			case clients / 2:
				c.Split(6)
			}
			c.Nodes[c.entry].Caller.Do(t.Context(), push, callerpkg.Options{})
		}
		waiting.Wait()
	})
}

// TestSimSleepingReadsTakeNoPlaceFromWrites. The waiters of locks and watches send such reads.
func TestSimSleepingReadsTakeNoPlaceFromWrites(t *testing.T) {
	inRemoteGroup(t, func(t *testing.T, c *scaleCluster) {
		m := c.ClusterMap()
		leader := c.Leader(c.group.ID)
		client := c.connect(c.entry)
		client.run("SET {t}a 1")
		key := []byte(c.tag)
		sleep := op.Follow{OnSlot: m.SlotOf(key), Key: key, From: op.Cursor{Index: 1 << 40}, Limit: 1, Wait: 1000}
		var sleeping sync.WaitGroup
		for range 2100 {
			sleeping.Go(func() { c.Nodes[c.entry].Node.Front().Forward(t.Context(), leader, op.Request{Op: sleep}) })
		}
		time.Sleep(100 * time.Millisecond)
		if cost := c.measure(func() { client.want("OK", "SET {t}a 2") }); cost.rounds > 2+roundsSlack {
			t.Errorf("SET: %v; want 2 round trips", cost)
		}
		sleeping.Wait()
	})
}
