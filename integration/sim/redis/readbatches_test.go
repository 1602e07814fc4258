package redis

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/server/startup"
)

// Pipelines over all groups, at a node that lacks replicas.

const (
	callLatest    = 8
	callReadBatch = 61
)

// repeated returns a pipeline. Each # in its commands becomes another number below a hundred.
func repeated(times int, commands string) string {
	pipeline := strings.Repeat(commands+" ; ", times-1) + commands
	for i := 0; strings.Contains(pipeline, "#"); i++ {
		pipeline = strings.Replace(pipeline, "#", strconv.Itoa(i%100), 1)
	}
	return pipeline
}

func (cost farCost) count(kind int) (calls int) {
	for _, call := range cost.calls {
		if call == kind {
			calls++
		}
	}
	return calls
}

// remoteLeaders returns how many nodes lead groups of which the entry node has no replica.
func (c *scaleCluster) remoteLeaders() int {
	leaders := map[string]bool{}
	for _, g := range c.ClusterMap().Groups {
		if c.Nodes[c.entry].Node.Front().Shown(g.ID) == 0 {
			leaders[c.Leader(g.ID)] = true
		}
	}
	return len(leaders)
}

// dialLikeASocket returns a connection that tells the entry node of its unread bytes. A plain pipe would end a batch after each read.
func (c *scaleCluster) dialLikeASocket() *redisconn.Conn {
	front, _ := c.fronts.byNode.Load(c.entry)
	pipes := startup.NewPipes()
	go func() {
		far, _ := pipes.Accept() // the pipes stay open
		front.(*simcluster.Front).Conns <- far
	}()
	near, err := pipes.DialContext(c.T.Context(), "", "")
	if err != nil {
		c.T.Fatal(err)
	}
	return &redisconn.Conn{Socket: near, In: bufio.NewReader(near)}
}

// measureClients lets clients of the entry node send a pipeline at the same time. Each @ becomes the client's number.
func (c *scaleCluster) measureClients(clients int, pipeline string) farCost {
	return c.measure(func() {
		var running sync.WaitGroup
		for i := range clients {
			conn := c.dialLikeASocket()
			running.Go(func() {
				defer conn.Socket.Close()
				c.send(conn, strings.ReplaceAll(pipeline, "@", strconv.Itoa(i)))
			})
		}
		running.Wait()
	})
}

func TestSimPipelinesShareCallsAndTransactions(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{6, 12} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := newScaleCluster(t, nodes, 12)
				c.checkSharedReads()
				c.checkSharedTransactions()
			})
		})
	}
}

func (c *scaleCluster) checkSharedReads() {
	const reads = "GET user:# ; MGET user:# user:# user:# none:# ; TTL user:# ; HGET hash:# field ; EXISTS user:# user:#"
	c.measureClients(1, "MSET"+hundredKeys(" 1"))
	for range 5 { // the followers here get their leases
		c.measureClients(1, "MGET"+hundredKeys(""))
	}
	for _, test := range []struct{ clients, times, rounds int }{{1, 2, 1}, {1, 100, 1}, {30, 10, 2}} {
		c.measureClients(1, "MGET"+hundredKeys(""))
		cost := c.measureClients(test.clients, repeated(test.times, reads))
		calls := test.rounds * c.remoteLeaders()
		if cost.count(callReadBatch)+cost.count(callLatest) > calls || cost.rounds > float64(test.rounds)+roundsSlack {
			c.T.Errorf("%+v: %v; want %d calls at most", test, cost, calls)
		}
	}
}

func (c *scaleCluster) checkSharedTransactions() {
	for _, commands := range []string{"SET a@:# 1", "SETEX b@:# 60 1 ; MSET c@:# 1 c@:# 2", "DEL a@:# ; INCR d@:# ; SET e@:# 1 NX"} {
		before := c.StatusOf(c.entry).CrossGroupTxns
		cost := c.measureClients(30, repeated(10, commands))
		transactions := c.StatusOf(c.entry).CrossGroupTxns - before
		if transactions < 1 || transactions > 2 || cost.count(callLatest) > 0 {
			c.T.Errorf("30 pipelines of %s: %d transactions, %v; want one for the first and one for all others", commands, transactions, cost)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// TestSimBatchedReadsReplyAsSingleOnes. Those at level linearizable take no batch.
func TestSimBatchedReadsReplyAsSingleOnes(t *testing.T) {
	inRemoteGroup(t, func(t *testing.T, c *scaleCluster) {
		commands := strings.Split("GET #,GET #,MGET # # #,MGET #,EXISTS # #,EXISTS #,TOUCH # #,TYPE #,STRLEN #,TTL #,GETRANGE # 1 5,HGETALL #,HGET # f,BITCOUNT #,PING", ",")
		batched := c.connect(c.entry)
		single := c.connect(c.entry)
		single.want("OK", "READMODE linearizable")
		single.run(repeated(6, "SET # value ; HSET # f 1 ; DEL #"))
		single.run("SETRANGE {t}large 300000 x ; SETRANGE {t}medium 100000 x")
		random := rand.New(rand.NewPCG(1, 1))
		for _, mode := range []string{"READMODE fresh", "READMODE local", "WRITEORDER key", "READMODE available"} {
			batched.want("OK", mode)
			pipeline := "GET {t}none"
			for range 100 {
				pipeline += " ; " + commands[random.IntN(len(commands))]
			}
			for strings.Contains(pipeline, "#") {
				pipeline = strings.Replace(pipeline, "#", strconv.Itoa(random.IntN(18)), 1)
			}
			pipeline = strings.ReplaceAll(pipeline+" ; "+repeated(8, "GET {t}medium")+" ; GET {t}large ; MGET 0 {t}large", "{t}", c.tag)
			want := c.exchange(single.Conn, pipeline)
			for i, got := range c.exchange(batched.Conn, pipeline) {
				if !reflect.DeepEqual(got, want[i]) {
					t.Errorf("%s, %s: got %.80q, want %.80q", mode, strings.Split(pipeline, " ; ")[i], fmt.Sprint(got), fmt.Sprint(want[i]))
				}
			}
		}
	})
}

// TestSimATrackedBatchLeavesNoOldValue lets a write arrive at each moment of a batch's round trip.
func TestSimATrackedBatchLeavesNoOldValue(t *testing.T) {
	inRemoteGroup(t, func(t *testing.T, c *scaleCluster) {
		key := c.tag + "page"
		writer := c.connect(c.Leader(c.group.ID))
		reader := c.connect(c.entry)
		reader.Must(t, "HELLO", "3")
		reader.Must(t, "CLIENT", "TRACKING", "ON")
		var oldReplies, batches int
		for moment := range 30 {
			writer.run("SET {t}page old")
			time.Sleep(5 * farRoundTrip)
			var writing sync.WaitGroup
			writing.Go(func() { writer.run("SET {t}page new") })
			time.Sleep(time.Duration(moment) * farRoundTrip / 10)
			c.takeCalls()
			cached, wasOld := c.readIntoCache(reader, key)
			writing.Wait()
			if strings.Contains(cached, "old") {
				t.Errorf("at moment %d, the client keeps %q", moment, cached)
			}
			if wasOld {
				oldReplies++
			}
			batches += farCost{calls: c.takeCalls()}.count(callReadBatch)
		}
		if oldReplies == 0 || batches < 30 {
			t.Errorf("%d replies were old, and %d batches were sent: the test has missed its subject", oldReplies, batches)
		}
	})
}

// readIntoCache sends an MGET, and returns its reply unless an invalidation follows soon.
func (c *scaleCluster) readIntoCache(reader taggedClient, key string) (cached string, wasOld bool) {
	var sending sync.WaitGroup
	defer sending.Wait()
	sending.Go(func() {
		_ = reader.Send("MGET", key, c.tag+"none") // the read below reports a closed connection
		time.Sleep(10 * farRoundTrip)
		_ = reader.Send("PING")
	})
	for {
		reply, err := reader.Read()
		switch {
		case err != nil:
			c.T.Fatal(err)
		case reply == "+PONG\r\n":
			return cached, wasOld
		case reply[0] == '>':
			cached = ""
		default:
			cached = reply
			wasOld = strings.Contains(reply, "old")
		}
	}
}

// TestSimBatchedReadsKeepTheOrderOfWrites. A writer counts up eight keys in turn, by single writes and in transactions, through a failover.
func TestSimBatchedReadsKeepTheOrderOfWrites(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newScaleCluster(t, 6, 6)
		c.Fabric.SetDelay(farRoundTrip / 20)
		c.Lag.Store(new(func(request []byte) {
			if request[0] == callReadBatch {
				time.Sleep(rand.N(farRoundTrip))
			}
		}))
		writer := c.connect(c.entry)
		writer.run(repeated(8, "SET # 0"))
		stops := []func(){repeatUntilStopped(func() {
			for key := range 8 {
				writer.run(fmt.Sprint("INCR ", key))
			}
			writer.run(repeated(8, "INCR #"))
			time.Sleep(rand.N(3 * farRoundTrip))
		})}
		for range 3 {
			reader := c.connect(c.entry)
			var newest [8]int
			stops = append(stops, repeatUntilStopped(func() { c.readCounters(reader, &newest) }))
		}
		time.Sleep(time.Second)
		c.Halt(c.Leader(c.group.ID))
		time.Sleep(time.Second)
		for _, stop := range stops {
			stop()
		}
	})
}

// readCounters checks that no counter falls, and that an MGET shows the first of two neighbours at most one ahead.
func (c *scaleCluster) readCounters(reader taggedClient, newest *[8]int) {
	firsts := []int{rand.N(7), rand.N(7), rand.N(7), rand.N(7)}
	var pipeline []string
	for _, first := range firsts {
		pipeline = append(pipeline, fmt.Sprint("MGET ", first, first+1))
	}
	for i, reply := range c.send(reader.Conn, strings.Join(pipeline, " ; ")) {
		key := firsts[i]
		var first, second int
		var values string
		for _, value := range reply.Items {
			values += " " + value.Content()
		}
		_, err := fmt.Sscan(values, &first, &second)
		if err != nil || first < second || first > second+1 || first < newest[key] || second < newest[key+1] {
			c.T.Errorf("%s: got %q after %v", pipeline[i], values, *newest)
		}
		newest[key] = first
		newest[key+1] = second
	}
	time.Sleep(time.Millisecond)
}
