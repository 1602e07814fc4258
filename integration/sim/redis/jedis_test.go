package redis

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/redis/keyslot"
	"github.com/ringraft/ringraft/internal/testkit/redis"
	"github.com/ringraft/ringraft/internal/testkit/redisconn"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
)

// No Java runs here. This file imitates how JedisCluster and its ClusterPipeline route commands, with their default settings.

const (
	jedisAttempts = 5
	jedisTimeout  = 2 * time.Second // of a socket
)

// jedisImitation is one thread's client. The second word of each command is its key.
type jedisImitation struct {
	cluster *portCluster
	conns   map[string]*redisconn.Conn
	masters []string // by slot
}

func newJedisImitation(c *portCluster) *jedisImitation {
	j := &jedisImitation{cluster: c, conns: map[string]*redisconn.Conn{}}
	j.refresh("n1")
	return j
}

// exchange returns an error if the connection fails.
func (j *jedisImitation) exchange(node string, commands ...[]string) ([]redis.Reply, error) {
	conn, err := j.connect(node)
	if err != nil {
		return nil, err
	}
	timeout := time.AfterFunc(jedisTimeout, func() { conn.Socket.Close() })
	defer timeout.Stop()
	results, err := conn.Exchange([]redisconn.Step{{Form: redisconn.SentAlone, Commands: commands}})
	if err != nil {
		delete(j.conns, node)
		return nil, err
	}
	return results[0].Items, nil
}

func (j *jedisImitation) connect(node string) (*redisconn.Conn, error) {
	if conn := j.conns[node]; conn != nil {
		return conn, nil
	}
	conn := j.cluster.fronts.dialClusterPort(node)
	if conn == nil {
		return nil, fmt.Errorf("%s refuses connections", node)
	}
	j.conns[node] = conn
	_, err := conn.Do("CLIENT", "SETINFO", "LIB-NAME", "jedis")
	return conn, err
}

// refresh takes the table of the first node that answers. It asks the given nodes before the seeds.
func (j *jedisImitation) refresh(nodes ...string) {
	for _, node := range append(nodes, "n1", "n2") {
		replies, err := j.exchange(node, []string{"CLUSTER", "SLOTS"})
		if err != nil {
			continue
		}
		masters, err := parseSlots(replies[0])
		if err != nil {
			j.cluster.T.Errorf("Jedis would refuse the table of %s: %v", node, err)
			continue
		}
		j.masters = masters
		return
	}
}

func (j *jedisImitation) masterOf(command []string) string {
	return j.masters[keyslot.Of([]byte(command[1]))]
}

// do repeats a command after MOVED or a failed connection. The program gets all other errors, also CLUSTERDOWN and TRYAGAIN.
// Jedis pauses for a random time before it refreshes its table. The imitation takes the worst case, which is no pause.
func (j *jedisImitation) do(command ...string) (redis.Reply, error) {
	node := j.masterOf(command)
	failures := 0
	for range jedisAttempts {
		replies, err := j.exchange(node, command)
		switch {
		case err != nil:
			failures++
			if failures%2 == 0 {
				j.refresh()
				node = j.masterOf(command)
			}
		case strings.HasPrefix(replies[0].Text, "-MOVED "):
			failures = 0
			j.refresh(node)
			node, _, _ = strings.Cut(strings.Fields(replies[0].Text)[2], ":")
		default:
			return replies[0], nil
		}
	}
	return redis.Reply{}, errors.New("no attempt is left")
}

// pipeline neither repeats a command nor refreshes the table. The replies are in the order of the nodes.
func (j *jedisImitation) pipeline(commands [][]string) (all []redis.Reply, err error) {
	byNode := map[string][][]string{}
	for _, command := range commands {
		node := j.masterOf(command)
		byNode[node] = append(byNode[node], command)
	}
	for node, part := range byNode {
		replies, err := j.exchange(node, part...)
		if err != nil {
			return nil, err
		}
		all = append(all, replies...)
	}
	return all, nil
}

// jedisCounters raises some counters in step. So each reply shows an error, a lost write or a doubled one.
type jedisCounters struct {
	*jedisImitation
	keys  []string
	count int
}

func newJedisCounters(c *portCluster, name string) *jedisCounters {
	w := &jedisCounters{jedisImitation: newJedisImitation(c)}
	for i := range 8 {
		w.keys = append(w.keys, fmt.Sprintf("{%d}%s", i, name))
	}
	return w
}

func (w *jedisCounters) check(err error, replies ...redis.Reply) {
	wrong := func(r redis.Reply) bool {
		return r.Text != fmt.Sprintf(":%d\r\n", w.count) && r.Text != redisconn.Bulk(fmt.Sprint(w.count))
	}
	if err != nil || slices.ContainsFunc(replies, wrong) {
		w.cluster.T.Errorf("%s: got %q, %v; want %d", w.keys[0], replies, err, w.count)
	}
}

func (w *jedisCounters) raiseEach() {
	w.count++
	for _, key := range w.keys {
		reply, err := w.do("INCR", key)
		w.check(err, reply)
	}
	time.Sleep(farRoundTrip)
}

// raiseByPipeline sends two commands for each key. A node would redirect one that arrives alone.
func (w *jedisCounters) raiseByPipeline() {
	w.count++
	var commands [][]string
	for _, key := range w.keys {
		commands = append(commands, []string{"INCR", key}, []string{"GET", key})
	}
	replies, err := w.pipeline(commands)
	w.check(err, replies...)
	time.Sleep(farRoundTrip)
}

func TestSimAnImitationOfJedisGetsNoError(t *testing.T) {
	onClusterPorts(t, 4, 2, withRedisPorts(op.RedisHash), func(t *testing.T, c *portCluster) {
		mixed := newJedisCounters(c, "mixed")
		stopMixed := repeatUntilStopped(func() {
			mixed.raiseByPipeline()
			mixed.raiseEach()
		})
		defer stopMixed()
		stopPipelines := repeatUntilStopped(newJedisCounters(c, "pipelines").raiseByPipeline)
		defer stopPipelines()

		c.moveLeader(1)
		c.moveLeader(2)
		c.Split(3)
		idle := newJedisCounters(c, "idle")
		idle.raiseEach()
		leaving := idle.masterOf([]string{"GET", idle.keys[0]})
		c.SetNode(leaving, "leaving")
		c.Settle("drained", func(m placement.Map) bool { return len(m.Replicas(leaving)) == 0 })
		time.Sleep(time.Second)

		stopPipelines() // its table still has the node
		c.SetNode(leaving, "removed")
		c.Halt(leaving)
		idle.raiseEach()
		time.Sleep(time.Second)
	})
}
