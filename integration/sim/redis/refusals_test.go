package redis

import (
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/redisload"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/server/resp"
	"github.com/ringraft/ringraft/shard"
)

// No write runs behind one that was dropped. So a pipeline leaves a prefix of its writes, and its client can repeat the rest.

// TestSimAnOutageLeavesAPrefixOfAPipeline. The outage ends soon after the first commands have timed out, so later ones could succeed.
func TestSimAnOutageLeavesAPrefixOfAPipeline(t *testing.T) {
	t.Parallel()
	for name, outage := range map[string]struct {
		groups int
		begins time.Duration // after the pipelines
	}{
		"before the pipeline": {1, -2 * time.Second},
		"during the pipeline": {1, farRoundTrip * 5 / 4},
		"of several groups":   {4, farRoundTrip * 5 / 4},
	} {
		t.Run(name, func(t *testing.T) {
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := newFarCluster(t, outage.groups)
				c.open()
				loaders := newListLoaders(c, 3, 1000)
				const start = 3 * time.Second
				time.AfterFunc(start+outage.begins, func() {
					c.Fabric.Isolate("n1")
					c.Fabric.Isolate("n2")
				})
				time.AfterFunc(start+6*time.Second, c.Fabric.HealAll)
				time.Sleep(start)
				loadAndRepeat(t, loaders)
			})
		})
	}
}

// TestSimOverloadLeavesAPrefixOfAPipeline: more connections load lists than a node admits within its longest wait.
func TestSimOverloadLeavesAPrefixOfAPipeline(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newFarCluster(t, 1)
		standalone := c.TuneFront
		c.TuneFront = func(node *shard.Node, cfg *resp.ServerConfig) {
			standalone(node, cfg)
			cfg.MaxWait = time.Millisecond
		}
		c.open()
		const connections = 60
		loadAndRepeat(t, newListLoaders(c, connections, 1000)[:connections])
	})
}

// loadAndRepeat sends all pipelines at once. When the cluster is calm again, each client repeats what was dropped.
func loadAndRepeat(t *testing.T, loaders []*listLoader) {
	var clients sync.WaitGroup
	for _, loader := range loaders {
		clients.Go(func() { loader.send(0) })
	}
	clients.Wait()
	time.Sleep(30 * time.Second)
	interrupted := 0
	for _, loader := range loaders {
		if loader.least < loader.length || loader.most < loader.length {
			interrupted++
		}
		stored, ok := loader.check()
		if !ok || stored == loader.length {
			continue
		}
		loader.send(stored) // the first refused write, unless outcomes were unknown
		stored, ok = loader.check()
		if ok && stored != loader.length {
			t.Errorf("%s has %d numbers after the repetition, want %d", loader.key, stored, loader.length)
		}
	}
	if interrupted == 0 {
		t.Error("no pipeline was interrupted, which proves nothing")
	}
}

// listLoader is a client that pushes the numbers from 0 on to a list, in one pipeline.
type listLoader struct {
	cluster   *farCluster
	node, key string
	length    int
	forms     []string // in which the pushes are sent, in turn

	least int // numbers up to the last one that was acknowledged
	most  int // numbers before the first one that was refused
}

// newListLoaders returns count loaders for the master, and then as many for a follower.
func newListLoaders(c *farCluster, count, length int) (loaders []*listLoader) {
	forms := [][]string{{redisconn.SentAlone}, {redisconn.SentInMulti}, {redisconn.SentAlone, redisconn.SentAlone, redisconn.SentInMulti, redisconn.SentByCall}}
	for _, site := range c.sites() {
		for i := range count {
			key := fmt.Sprintf("list %d at %s", i, site.name)
			loaders = append(loaders, &listLoader{cluster: c, node: site.node, key: key, length: length, forms: forms[i%len(forms)]})
		}
	}
	return loaders
}

func (l *listLoader) push(number int) redisconn.Step {
	step := redisconn.Step{Form: l.forms[number%len(l.forms)], Commands: [][]string{{"RPUSH", l.key, strconv.Itoa(number)}}}
	if step.Form == redisconn.SentInMulti {
		step.Commands = append(step.Commands, []string{"INCR", "transactions of " + l.key}) // mostly in another group
	}
	return step
}

// send pipelines the numbers from first on, and reads until all are answered or the connection ends.
func (l *listLoader) send(first int) {
	var pipeline []byte
	for number := first; number < l.length; number++ {
		pipeline = redisconn.AppendRequests(pipeline, l.push(number).Requests())
	}
	conn := l.cluster.fronts.dial(l.node)
	defer conn.Socket.Close()
	go func() { _, _ = conn.Socket.Write(pipeline) }() // ends with the connection; the reader sees a failure
	l.most = l.length
	for number := first; number < l.length; number++ {
		replies, err := conn.ReadReplies(l.push(number).Replies())
		if err != nil {
			return
		}
		switch redisload.ReplyOutcome(replies[len(replies)-1]) {
		case workload.Done:
			l.least = number + 1
		case workload.Refused:
			l.most = min(l.most, number)
		}
	}
}

// check compares the list with the replies, and returns its length.
func (l *listLoader) check() (stored int, ok bool) {
	t := l.cluster.T
	conn := l.cluster.fronts.dial(l.node)
	defer conn.Socket.Close()
	numbers := redisconn.LeavesOf(conn.MustReply(t, "LRANGE", l.key, "0", "-1").Items)
	for i, number := range numbers {
		if number != strconv.Itoa(i) {
			t.Errorf("%s has %s in place of %d: a write ran twice, or behind a dropped one", l.key, number, i)
			return 0, false
		}
	}
	if len(numbers) < l.least || len(numbers) > l.most {
		t.Errorf("%s has %d numbers; by the replies, it has %d to %d", l.key, len(numbers), l.least, l.most)
		return 0, false
	}
	return len(numbers), true
}
