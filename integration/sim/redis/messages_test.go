package redis

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/shard"
)

// messageCounts has the last number of each source of messages. A source is a publisher or a key, and counts up from 1.
type messageCounts struct {
	mu   sync.Mutex
	last map[string]int
}

func (c *messageCounts) note(source string, number int) (before int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before = c.last[source]
	c.last[source] = max(before, number)
	return before
}

// countingSubscriber fails the test if a number is missing, repeated or out of order.
type countingSubscriber struct {
	messageCounts
	node  string
	ended context.Context
}

func (m *machines) subscribeToCounters(node, command string) *countingSubscriber {
	conn := m.fronts[node].Dial()
	m.timed(conn, "SSUBSCRIBE numbers")
	m.timed(conn, command)
	_ = conn.Socket.SetDeadline(time.Time{}) // a pipe has deadlines
	ended, end := context.WithCancel(context.Background())
	s := &countingSubscriber{messageCounts: messageCounts{last: map[string]int{}}, node: node, ended: ended}
	go func() {
		defer end()
		for {
			push, err := conn.ReadReply()
			if err != nil {
				return
			}
			var source string
			var number int
			_, err = fmt.Sscan(push.Items[len(push.Items)-1].Content(), &source, &number)
			before := s.note(source, number)
			if err != nil || number != before+1 {
				m.T.Errorf("the subscriber at %s gets %d of %s after %d: %v", node, number, source, before, err)
				return
			}
		}
	}()
	return s
}

// publishCounters publishes in all ways, until ctx ends or a command fails. A killed node acknowledges nothing.
func publishCounters(ctx context.Context, node *simcluster.Node, conn *redisconn.Conn, seed uint64, acknowledged *messageCounts) {
	const own = `redis.call("publish", "numbers", ARGV[1]) `
	const count = `redis.call("spublish", "numbers", KEYS[1] .. " " .. redis.call("incr", KEYS[1])) `
	random := rand.New(rand.NewPCG(seed, 0))
	source := fmt.Sprint("publisher", seed)
	keys := strings.Fields(spreadKeys)
	for number := 1; ; number++ {
		message := fmt.Sprint(source, " ", number)
		key := keys[random.IntN(len(keys))]
		commands := [][]string{
			{"PUBLISH", "numbers", message},
			{"SPUBLISH", "numbers", message},
			{"EVAL", count + own, "1", key, message},
			{"EVAL", own + count, "1", key, message},
			{"EVAL", `redis.call("get", KEYS[1]) ` + own, "1", key, message},
			{"EVAL", `redis.call("mset", "{a}x", 1, "{b}x", 1, "{c}x", 1) ` + own, "0", message},
		}
		reply, err := conn.Do(commands[random.IntN(len(commands))]...)
		if err != nil || reply[0] == '-' || node.Inside.Load() == nil {
			return
		}
		acknowledged.note(source, number)
		const beat = 60 * time.Millisecond // all publishers act together
		running := tasks.Pause(ctx, time.Until(time.Now().Truncate(beat).Add(beat)))
		if !running {
			return
		}
	}
}

// kill gives the node's front no chance to send anything.
func (m *machines) kill(id string) {
	m.Nodes[id].Inside.Store(nil)
	if err := m.Nodes[id].Net.Close(); err != nil {
		m.T.Fatal(err)
	}
	m.Halt(id)
}

func TestSimASubscriberGetsEveryMessageInOrderOrIsDisconnected(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		fault     func(m *machines)
		survivors int // nodes whose subscribers must stay connected
	}{
		"no fault":        {func(*machines) {}, 3},
		"a slow link":     {func(m *machines) { m.Fabric.SetNodeDelay(m.followers[0], 100*time.Millisecond) }, 3},
		"a slow disk":     {func(m *machines) { m.delaySyncs(m.followers[0], slowSync) }, 3},
		"a reset":         {func(m *machines) { m.Fabric.Reset(m.master, m.followers[0]) }, 3},
		"a split":         {func(m *machines) { m.Split(4) }, 3},
		"a dead master":   {func(m *machines) { m.kill(m.master) }, 2},
		"a dead follower": {func(m *machines) { m.kill(m.followers[0]) }, 2},
		"a cut link":      {func(m *machines) { m.Fabric.Cut(m.followers[0], m.followers[1]) }, 1},
		"a partition": {func(m *machines) {
			m.Fabric.Isolate(m.followers[0])
			time.Sleep(6 * time.Second)
		}, 2},
		"a backlog dies": {func(m *machines) {
			m.Fabric.Cut(m.followers[0], m.followers[1])
			time.Sleep(time.Second)
			m.kill(m.followers[0])
		}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			onMachines(t, func(t *testing.T, m *machines) {
				connected := publishThrough(m, test.fault)
				if connected < 2*test.survivors {
					t.Errorf("%d subscribers are still connected, want %d", connected, 2*test.survivors)
				}
			})
		})
	}
}

func publishThrough(m *machines, fault func(*machines)) (connected int) {
	var subscribers []*countingSubscriber
	for id := range m.fronts {
		subscribers = append(subscribers, m.subscribeToCounters(id, "SUBSCRIBE numbers"), m.subscribeToCounters(id, "PSUBSCRIBE n*"))
	}
	sent := &messageCounts{last: map[string]int{}}
	ctx, stop := context.WithCancel(m.T.Context())
	var publishers sync.WaitGroup
	for i, s := range subscribers {
		conn := m.fronts[s.node].Dial()
		publishers.Go(func() { publishCounters(ctx, m.Nodes[s.node], conn, uint64(i), sent) })
	}
	time.Sleep(time.Second)
	fault(m)
	time.Sleep(2 * time.Second)
	m.Fabric.HealAll()
	time.Sleep(time.Second)
	stop()
	publishers.Wait()
	time.Sleep(15 * time.Second)
	reader := m.fronts[m.followers[1]].Dial()
	for key := range strings.FieldsSeq(spreadKeys) {
		var stored int
		if _, err := fmt.Sscanf(reader.Must(m.T, "INCRBY", key, "0"), ":%d", &stored); err != nil {
			m.T.Fatal(err)
		}
		sent.note(key, stored)
	}
	if len(sent.last) != len(subscribers)+len(strings.Fields(spreadKeys)) {
		m.T.Errorf("not all sources have published: %v", sent.last)
	}
	for _, s := range subscribers {
		if s.ended.Err() != nil {
			continue
		}
		connected++
		for source, want := range sent.last {
			if got := s.note(source, 0); got < want {
				m.T.Errorf("the subscriber at %s is connected, and has %d of %d messages of %s", s.node, got, want, source)
			}
		}
	}
	return connected
}

// While no node is slow, a message cannot overtake one that was acknowledged before it was published.
func TestSimMessagesThroughDifferentNodesKeepTheirOrder(t *testing.T) {
	const messages = 300
	const publish = `redis.call("publish", "numbers", ARGV[1])`
	forms := [][]string{
		{"PUBLISH", "numbers"},
		{"EVAL", publish, "0"},
		{"EVAL", `redis.call("set", "a", 1) ` + publish, "1", "a"},
		{"EVAL", `redis.call("set", "b", 1) ` + publish, "1", "b"},
		{"EVAL", `redis.call("mset", "a", 1, "b", 1, "c", 1) ` + publish, "0"},
	}
	onMachines(t, func(t *testing.T, m *machines) {
		var publishers []*redisconn.Conn
		var subscribers []*countingSubscriber
		for _, node := range []string{m.master, m.followers[0], m.followers[1]} {
			publishers = append(publishers, m.fronts[node].Dial())
			subscribers = append(subscribers, m.subscribeToCounters(node, "SUBSCRIBE numbers"))
		}
		m.Fabric.SetNodeDelay(m.followers[0], 10*time.Millisecond)
		random := rand.New(rand.NewPCG(1, 0))
		for number := 1; number <= messages; number++ {
			publisher := publishers[random.IntN(len(publishers))]
			form := forms[random.IntN(len(forms))]
			publisher.Must(t, append(slices.Clone(form), fmt.Sprint("turns ", number))...)
		}
		time.Sleep(time.Second)
		for _, s := range subscribers {
			if got := s.note("turns", 0); got != messages {
				t.Errorf("the subscriber at %s has %d of %d messages", s.node, got, messages)
			}
		}
	})
}

func TestSimMessagesOutliveTheNodeThatCommittedThem(t *testing.T) {
	onMachines(t, func(t *testing.T, m *machines) {
		s := m.subscribeToCounters(m.followers[1], "SUBSCRIBE numbers")
		err := m.fronts[m.followers[0]].Dial().Send("EVAL", `redis.call("set", "a", 1) redis.call("publish", "numbers", "a 1")`, "1", "a")
		if err != nil {
			t.Fatal(err)
		}
		reader := m.fronts[m.master].Dial()
		m.Fabric.Cut(m.followers[0], m.followers[1])
		time.Sleep(10 * machineTrip)
		m.kill(m.followers[0])
		time.Sleep(time.Second)
		if got, stored := s.note("a", 0), reader.Must(t, "GET", "a"); got != 1 || stored != redisconn.Bulk("1") {
			t.Errorf("%d messages for the value %q, want 1", got, stored)
		}
	})
}

func wantClosed(t *testing.T, who string, conn *redisconn.Conn) {
	t.Helper()
	_ = conn.Socket.SetDeadline(time.Now().Add(time.Minute)) // it fails if the pipe is closed
	for {
		_, err := conn.Read()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatalf("%s: %v, want a closed connection", who, err)
		}
	}
}

func TestSimACutOffNodeTellsAllListeners(t *testing.T) {
	onMachines(t, func(t *testing.T, m *machines) {
		front := m.fronts[m.followers[0]]
		subscriber := front.Dial()
		m.timed(subscriber, "SUBSCRIBE news")
		cache := front.Dial()
		m.timed(cache, "HELLO 3")
		m.timed(cache, "CLIENT TRACKING ON BCAST")
		m.Fabric.Isolate(m.followers[0])
		wantClosed(t, "the subscriber", subscriber)
		for range m.ClusterMap().Groups {
			_, _ = cache.Read() // the beginning of the gap
		}
		m.Fabric.HealAll()
		if push, err := cache.Read(); !strings.Contains(push, "invalidate") {
			t.Errorf("at the end of the gap, the cache gets %q, %v", push, err)
		}
	})
}

// TestSimSmallFeedsLoseNothingSilently: neither a burst of writes nor its own size displaces a message.
func TestSimSmallFeedsLoseNothingSilently(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		sim := simcluster.NewUnformed(t, 3, 1)
		sim.Tune = func(cfg *shard.Config) { cfg.FeedBytes = 1 }
		sim.Form()
		c := newRoundsCluster(sim)
		writer := c.connect("n1")
		listener := c.connect("n1")
		listener.run("SUBSCRIBE __keyevent@0__:set")
		writer.want("OK", "CONFIG SET notify-keyspace-events EA", "SET first 1")
		if push, err := listener.Read(); !strings.Contains(push, "first") {
			t.Errorf("the first event is %q, %v", push, err)
		}
		subscriber := c.connect("n2")
		writer.run(inMulti("SET a 1", "PUBLISH news before")...)
		subscriber.run("SUBSCRIBE news")
		const burst = `for i = 1, 500 do redis.call("set", i, string.rep("x", 1000)) end redis.call("publish", "news", string.rep("x", ARGV[1]))`
		for _, size := range []int{1, 1 << 20, 5 << 20, 2} {
			writer.Must(t, "EVAL", burst, "0", fmt.Sprint(size))
			push, err := subscriber.ReadReply()
			if err != nil || len(push.Items[2].Content()) != size {
				t.Fatalf("got %.80q, %v; want a message of %d bytes", push.Text, err, size)
			}
		}
		wantClosed(t, "the listener to keys", listener.Conn)
		c.CheckDigests()
	})
}

func TestSimPipelinedSubscriptionsShareTheirRoundTrip(t *testing.T) {
	onMachines(t, func(t *testing.T, m *machines) {
		for _, kind := range []string{"", "p", "s"} {
			var commands, want []string
			for i := range 500 {
				for j, verb := range []string{"subscribe", "unsubscribe", "subscribe"} {
					commands = append(commands, fmt.Sprint(kind, verb, " ", i))
					want = append(want, fmt.Sprintf("*3\r\n%s%s:%d\r\n", redisconn.Bulk(kind+verb), redisconn.Bulk(fmt.Sprint(i)), i+1-j%2))
				}
				commands = append(commands, "ping")
				want = append(want, "*2\r\n"+redisconn.Bulk("pong")+redisconn.Bulk(""))
			}
			conn := m.fronts[m.followers[0]].Dial()
			began := time.Now()
			go fmt.Fprint(conn.Socket, strings.Join(commands, "\n"), "\nsubscribe\n")
			for i, want := range append(want, "-ERR wrong number") {
				if got, err := conn.Read(); !strings.HasPrefix(got, want) {
					t.Fatalf("reply %d is %q, %v; want %q", i, got, err, want)
				}
			}
			trips := time.Since(began) / machineTrip
			if trips > 5 {
				t.Errorf("%d commands with %ssubscribe take %d round trips", len(commands), kind, trips)
			}
			m.wantRounds(m.fronts[m.master].Dial(), strings.TrimPrefix(kind, "p")+"publish 499 x", ":1", 1)
			conn.Socket.Close()
			time.Sleep(time.Second)
		}
	})
}

func TestSimRoundTripsOfLoggedMessages(t *testing.T) {
	onMachines(t, func(t *testing.T, m *machines) {
		const script = `EVAL redis.call("set","a",1);return(redis.call("publish","news",1)) 1 a`
		conn := m.fronts[m.master].Dial()
		m.timed(conn, script)
		m.wantRounds(conn, script, ":0", 1)
		m.timed(m.fronts[m.master].Dial(), "SUBSCRIBE news")
		m.wantRounds(conn, script, ":1", 1)
		m.timed(m.fronts[m.followers[0]].Dial(), "SUBSCRIBE news")
		m.wantRounds(conn, script, ":2", 3) // the commit, the fence, and the follower's read
	})
}

// The scripts of a pipeline share one commit, which spans their groups. A node that has been away reads all these groups at once.
func TestSimMessagesOfPipelinesOverGroupsKeepTheOrderOfEachGroup(t *testing.T) {
	const script = `redis.call("publish", "numbers", KEYS[1] .. " " .. redis.call("incr", KEYS[1]))`
	onMachines(t, func(t *testing.T, m *machines) {
		m.Split(4)
		away := m.followers[0]
		subscribers := []*countingSubscriber{
			m.subscribeToCounters(away, "SUBSCRIBE numbers"),
			m.subscribeToCounters(m.followers[1], "SUBSCRIBE numbers"),
		}
		writers := []*redisconn.Conn{m.fronts[m.master].Dial(), m.fronts[m.followers[1]].Dial()}
		m.Fabric.Isolate(away)
		time.Sleep(3 * time.Second)
		random := rand.New(rand.NewPCG(1, 0))
		keys := strings.Fields(spreadKeys)
		sent := map[string]int{}
		for range 40 {
			scripts := 1 + random.IntN(3)
			for _, writer := range writers {
				var pipeline strings.Builder
				for range scripts {
					key := keys[random.IntN(len(keys))]
					sent[key]++
					fmt.Fprintf(&pipeline, "EVAL '%s' 1 %s\n", script, key)
				}
				go fmt.Fprint(writer.Socket, pipeline.String())
			}
			for _, writer := range slices.Repeat(writers, scripts) {
				reply, err := writer.Read()
				if err != nil || reply[0] == '-' {
					t.Fatalf("a script returns %q, %v", reply, err)
				}
			}
		}
		m.Fabric.HealAll()
		time.Sleep(15 * time.Second)
		for _, s := range subscribers {
			for key, want := range sent {
				if got := s.note(key, 0); got != want {
					t.Errorf("the subscriber at %s has %d of %d messages of %s", s.node, got, want, key)
				}
			}
		}
	})
}
