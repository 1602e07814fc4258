package redis

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// roundTime is how long a round trip between nodes takes in a roundsCluster, in fake time.
const roundTime = 8 * time.Millisecond

// roundsCluster has three nodes with Redis fronts. n1 leads all groups.
type roundsCluster struct {
	*simcluster.Cluster
	fronts *simFronts
	keys   []string // one of each group
}

func inRoundsCluster(t *testing.T, groups int, run func(t *testing.T, c *roundsCluster)) {
	simcluster.InFakeTime(t, func(t *testing.T) { run(t, newRoundsCluster(simcluster.New(t, 3, groups))) })
}

func newRoundsCluster(sim *simcluster.Cluster) *roundsCluster {
	c := &roundsCluster{Cluster: sim, fronts: &simFronts{cluster: sim}}
	m := c.ClusterMap()
	for _, g := range m.Groups {
		c.keys = append(c.keys, string(workload.KeyOf(m, g.ID)))
		c.Do(clusterop.Transfer{Group: g.ID, To: "n1"}, op.Local)
	}
	time.Sleep(3 * time.Second)
	c.Fabric.SetDelay(roundTime / 2)
	c.fronts.serve()
	return c
}

// each returns a command for the key of each group.
func (c *roundsCluster) each(format string) (commands []string) {
	for _, key := range c.keys {
		commands = append(commands, fmt.Sprintf(format, key))
	}
	return commands
}

// all returns the keys as arguments.
func (c *roundsCluster) all() string { return strings.Join(c.keys, " ") }

// roundsClient sends commands as lines of text.
type roundsClient struct {
	t *testing.T
	*redisconn.Conn
}

func (c *roundsCluster) connect(node string) roundsClient {
	return roundsClient{c.T, c.fronts.dial(node)}
}

// run sends commands together. It returns the last reply on one line, without the lengths of strings and arrays.
func (c roundsClient) run(commands ...string) string {
	c.t.Helper()
	go io.WriteString(c.Socket, strings.Join(commands, "\r\n")+"\r\n") // if that fails, so does read
	var words []string
	for range commands {
		reply, err := c.Read()
		if err != nil {
			c.t.Fatal(err)
		}
		words = words[:0]
		for word := range strings.FieldsSeq(reply) {
			if word == "$-1" || word == "*-1" {
				words = append(words, "nil")
			} else if word[0] != '$' && word[0] != '*' {
				words = append(words, strings.TrimLeft(word, ":+"))
			}
		}
	}
	return strings.Join(words, " ")
}

func (c roundsClient) want(reply string, commands ...string) {
	c.t.Helper()
	if got := c.run(commands...); got != reply {
		c.t.Errorf("%.200s: got %.200q, want %.200q", strings.Join(commands, "; "), got, reply)
	}
}

// wantWithin is want with a limit on the round trips.
func (c roundsClient) wantWithin(rounds int, reply string, commands ...string) {
	c.t.Helper()
	begun := time.Now()
	c.want(reply, commands...)
	if got := int(time.Since(begun) / roundTime); got > rounds {
		c.t.Errorf("%.200s: %d round trips, want at most %d", strings.Join(commands, "; "), got, rounds)
	}
}

// repeat sends reads until the node has its leases.
func (c roundsClient) repeat(commands ...string) {
	for range 5 {
		c.run(commands...)
		time.Sleep(2 * roundTime)
	}
}

func inMulti(commands ...string) []string {
	return append(append([]string{"MULTI"}, commands...), "EXEC")
}

func TestSimRunsThatOnlyReadTakeNoRoundTrip(t *testing.T) {
	t.Parallel()
	inRoundsCluster(t, 3, func(t *testing.T, c *roundsCluster) {
		const count = `"local n = 0 for _, k in ipairs(KEYS) do n = n + redis.call('scard', k) end return n" 3 `
		writer := c.connect("n1")
		writer.run(c.each("SADD %s a")...)
		for _, node := range []string{"n1", "n2"} {
			for _, tracking := range []string{"OFF", "ON"} {
				client := c.connect(node)
				client.want("OK", "HELLO 3", "CLIENT TRACKING "+tracking)
				client.repeat("SINTER " + c.all())
				client.wantWithin(0, "1 1 1", inMulti(c.each("SCARD %s")...)...)
				client.wantWithin(0, "0 0 0", inMulti(c.each("SREM %s b")...)...)
				client.wantWithin(0, "3", "EVAL "+count+c.all())
				client.wantWithin(0, "3", "EVAL_RO "+count+c.all())
				client.wantWithin(0, "1", "SINTERCARD 3 "+c.all())
			}
			client := c.connect(node)
			client.want("OK", "WATCH "+c.all())
			writer.want("1", "EXPIRE "+c.keys[1]+" 1000")
			client.repeat("SINTER " + c.all())
			client.wantWithin(0, "nil", inMulti(c.each("DEL %s")...)...)
		}
	})
}

func TestSimRunsThatOnlyReadShowEachAcknowledgedWrite(t *testing.T) {
	t.Parallel()
	inRoundsCluster(t, 2, func(t *testing.T, c *roundsCluster) {
		writer := c.connect("n1")
		reader := c.connect("n2")
		read := `EVAL "return redis.call('mget', unpack(KEYS))" 2 ` + c.all()
		reader.repeat(read)
		for i := range 10 {
			writer.run(c.each("INCR %s")...)
			reader.want(fmt.Sprint(i+1, i+1), read)
		}
		c.Fabric.Isolate("n2")
		writer.run(c.each("INCR %s")...)
		if got := reader.run(read); got[0] != '-' {
			t.Errorf("a node that is cut off answers %q", got)
		}
	})
}

// TestSimWatchOfAMissingKeyHoldsWhileTheReplicaCatchesUp. The transaction only reads. It waits for the client's own write, and its node
// applies the writes of the watched key meanwhile.
func TestSimWatchOfAMissingKeyHoldsWhileTheReplicaCatchesUp(t *testing.T) {
	t.Parallel()
	inRoundsCluster(t, 2, func(t *testing.T, c *roundsCluster) {
		watched, own := c.keys[0], c.keys[1]
		writer := c.connect("n1")
		client := c.connect("n2")
		writer.run("SET "+own+" 0", "DEL "+watched)
		client.run("SET " + own + " 0")
		client.repeat("MGET " + c.all())
		client.want("OK", "WATCH "+watched)
		var writing sync.WaitGroup
		writing.Go(func() {
			time.Sleep(roundTime / 2)
			writer.want("1", "SET "+watched+" 1", "DEL "+watched)
		})
		client.want("OK", "SET "+own+" 1")
		writing.Wait()
		client.want("nil", inMulti("GET "+own)...)
	})
}

func TestSimScansTakeOneRoundTripAtMost(t *testing.T) {
	t.Parallel()
	inRoundsCluster(t, 4, func(t *testing.T, c *roundsCluster) {
		writer := c.connect("n1")
		for _, node := range []string{"n1", "n2"} {
			client := c.connect(node)
			writer.want("OK", "SET only 1")
			client.want("only", "KEYS *")
			for _, scan := range []string{"SCAN 0", "SCAN 0 TYPE string", "KEYS *", "RANDOMKEY"} {
				reply := writer.run(scan)
				time.Sleep(time.Second) // the leases end
				client.wantWithin(1, reply, scan)
				client.repeat(scan)
				client.wantWithin(0, reply, scan)
			}
			writer.want("1", "DEL only")
			client.want("", "KEYS *")
		}
		writer.run(c.each("SET %s 1")...)
		writer.want("", "FLUSHDB", "KEYS *")
		writer.wantWithin(4+len(c.keys), "OK", "FLUSHDB")
	})
}
