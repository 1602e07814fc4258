package redis

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// TestRedisRandomPipelines sends pipelines that mix all classes of commands, to the master and to both followers. They are cut at random
// bytes, so a node's batches begin and end anywhere. It compares the replies, the published messages and the final data.
func TestRedisRandomPipelines(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for i, setup := range []struct {
		mode   string
		groups int
	}{{"standalone", 1}, {"standalone", 4}, {"cluster", 4}} {
		t.Run(fmt.Sprint(setup.mode, " ", setup.groups), func(t *testing.T) {
			t.Parallel()
			pair := startRedisPair(t, setup.groups, "--resp-mode", setup.mode)
			eachProgramSeed(t, 2001+100*uint64(i), 3, func(seed uint64) {
				check := redisCheck(func(t *testing.T, steps []redisconn.Step) error { return pair.checkPipelines(t, seed, steps) })
				check.program(t, seed, newRedisDice(t, seed).mixedPipelines())
			})
		})
	}
}

func (p *redisPair) checkPipelines(t *testing.T, seed uint64, steps []redisconn.Step) error {
	p.clear(t)
	for node, ours := range p.ours {
		p.must(t, redisconn.CommandStep(node, "RESET"), redisconn.CommandStep(node, "CLIENT", "SETNAME", ""))
		whole := ours.Socket
		beside := redisconn.Dial(t, whole.RemoteAddr().String())
		defer beside.Socket.Close()
		ours.Socket = cuttingConn{whole, beside, workload.NewDice(seed, uint64(node)).Rand}
		defer func() { ours.Socket = whole }()
	}
	ours := subscribeBeside(t, p.ours[seed%redisNodes])
	defer ours.Must(t, "RESET")
	theirs := subscribeBeside(t, p.theirs[0])
	defer theirs.Must(t, "RESET")

	// The messages of a turn must have arrived before the next one. Their order across nodes depends on time, and is tested in fake time.
	for len(steps) > 0 {
		turn := firstTurn(steps)
		steps = steps[len(turn):]
		_, err := p.run(t, turn...)
		got := messagesSoFar(t, ours, p.ours[turn[0].Node])
		want := messagesSoFar(t, theirs, p.theirs[turn[0].Node])
		if err != nil {
			return err
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("a subscriber got %q, that of Redis %q", got, want)
		}
	}
	for node, database := range []string{"0", "1"} {
		p.must(t, redisconn.CommandStep(node, "SELECT", database))
		if err := p.compareData(t, node); err != nil {
			return fmt.Errorf("the final data of database %s: %w", database, err)
		}
	}
	return nil
}

// firstTurn returns the steps up to the first one at another node.
func firstTurn(steps []redisconn.Step) []redisconn.Step {
	end := slices.IndexFunc(steps, func(s redisconn.Step) bool { return s.Node != steps[0].Node })
	if end < 0 {
		return steps
	}
	return steps[:end]
}

// subscribeBeside returns a subscriber of the channel NEWS, at the server of conn.
func subscribeBeside(t *testing.T, conn *redisconn.Conn) *redisconn.Conn {
	subscriber := redisconn.Dial(t, conn.Socket.RemoteAddr().String())
	subscriber.Must(t, "SUBSCRIBE", "NEWS")
	return subscriber
}

// messagesSoFar publishes a marker, and returns the messages that the subscriber gets before it.
func messagesSoFar(t *testing.T, subscriber, publisher *redisconn.Conn) (messages []string) {
	publisher.Must(t, "PUBLISH", "NEWS", "the end")
	for {
		message, err := subscriber.Read()
		if err != nil {
			t.Fatalf("after %d messages: %v", len(messages), err)
		}
		if strings.HasSuffix(message, redisconn.Bulk("the end")) {
			return messages
		}
		messages = append(messages, strings.TrimPrefix(message, "*3\r\n"+redisconn.Bulk("message")+redisconn.Bulk("NEWS")))
	}
}

// cuttingConn writes in pieces of 1 byte to 8 KiB. It pauses after some of them, so that the server reads them alone.
type cuttingConn struct {
	net.Conn
	beside *redisconn.Conn // another connection to the same server
	random *rand.Rand
}

func (c cuttingConn) Write(b []byte) (written int, err error) {
	for written < len(b) && err == nil {
		size := 1 + c.random.IntN(1<<c.random.IntN(14))
		var n int
		n, err = c.Conn.Write(b[written:min(written+size, len(b))])
		written += n
		if err == nil && c.random.IntN(2) == 0 {
			err = c.pause()
		}
	}
	return written, err
}

// pause lasts for 1 to 16 round trips to the server, so it grows with the server's load. A commit may or may not end during it.
func (c cuttingConn) pause() error {
	for range 1 << c.random.IntN(5) {
		if _, err := c.beside.Do("PING"); err != nil {
			return err
		}
	}
	return nil
}

// Patterns as in testdata/redis_random.txt.
var (
	// keylessPatterns can stand alone, or in MULTI.
	keylessPatterns = []string{
		"PUBLISH NEWS|NEWS|UNHEARD member", "PUBLISH NEWS value", "EVAL announce 1 string member", "PING value|", "ECHO value", "SELECT 0|0|0|1",
	}
	connectionPatterns = []string{"HELLO 2|3|4", "CLIENT SETNAME member", "CLIENT GETNAME", "UNWATCH", "EXEC", "DISCARD", "SELECT 99"}
	wrongPatterns      = []string{"NONSENSE count", "GET", "MSET string value string", "SET string value EX 0", "INCRBY string X", "EVALSHA 0 0"}
	// simplePatterns are the single-key commands that most programs consist of.
	simplePatterns = []string{"SET string value", "GET string", "INCR COUNTER", "RPUSH list member", "HSET hash member value", "HGET hash member"}
	// servedPops are blocking commands, each behind the write that it finds. They have a timeout, since shrinking may remove that write.
	servedPops = [][2]string{
		{"RPUSH JOBS ( member )", "BLPOP|BRPOP EMPTY| JOBS 0.1"},
		{"LPUSH JOBS member", "BLMOVE JOBS list LEFT|RIGHT LEFT|RIGHT 0.1"},
		{"LPUSH JOBS member", "BRPOPLPUSH JOBS list 0.1"},
		{"RPUSH JOBS ( member )", "BLMPOP 0.1 2 EMPTY JOBS LEFT|RIGHT COUNT positive"},
		{"ZADD DUE ( score member )", "BZPOPMIN|BZPOPMAX EMPTY| DUE 0.1"},
		{"ZADD DUE score member", "BZMPOP 0.1 1 DUE MIN|MAX"},
		{"XADD FEED newid member value", "XREAD BLOCK 100 STREAMS FEED 0"},
	}
)

// mixedPipelines returns a program in which the nodes take turns, each with a pipeline.
func (d *redisDice) mixedPipelines() []redisconn.Step {
	steps := d.fill()
	for turn := range 4 * redisNodes {
		for range 1 + d.IntN(40) {
			steps = append(steps, d.mixedSteps(turn%redisNodes)...)
		}
	}
	for i := range steps {
		steps[i].Pipelined = true
	}
	return steps
}

func (d *redisDice) mixedSteps(node int) []redisconn.Step {
	switch d.IntN(16) {
	case 0, 1, 2:
		return []redisconn.Step{d.plain(node, d.oneOf(keylessPatterns...))}
	case 3, 4:
		return []redisconn.Step{d.plain(node, d.oneOf(connectionPatterns...))}
	case 5:
		return []redisconn.Step{d.plain(node, d.oneOf(wrongPatterns...))}
	case 6:
		return d.simpleSteps(node, 1+d.IntN(12))
	case 7:
		return d.servedPop(node)
	case 8, 9:
		return d.pipelinedWatch(node)
	case 10:
		return []redisconn.Step{d.mixedBlock(node, d.oneOf(redisconn.SentInMulti, redisconn.SentInMulti, redisconn.SentDiscarded))}
	case 11:
		return []redisconn.Step{d.mixedBlock(node, d.oneOf(redisconn.SentReplyOff, redisconn.SentReplySkip))}
	}
	return []redisconn.Step{d.step(node)}
}

func (d *redisDice) simpleSteps(node, count int) (steps []redisconn.Step) {
	for range count {
		steps = append(steps, d.plain(node, d.oneOf(simplePatterns...)))
	}
	return steps
}

func (d *redisDice) servedPop(node int) []redisconn.Step {
	patterns := servedPops[d.IntN(len(servedPops))]
	return []redisconn.Step{d.plain(node, patterns[0]), d.plain(node, patterns[1])}
}

// mixedBlock has commands without keys among those on data, and sometimes a wrong one.
func (d *redisDice) mixedBlock(node int, form string) redisconn.Step {
	step := d.stepOf(node, form)
	for range d.IntN(4) {
		pattern := d.oneOf(keylessPatterns...)
		if d.IntN(6) == 0 {
			pattern = d.oneOf(wrongPatterns...)
		}
		step.Commands = slices.Insert(step.Commands, d.IntN(len(step.Commands)+1), d.expand(strings.Fields(pattern)))
	}
	return step
}

// pipelinedWatch is a transaction whose watched keys the same pipeline may write: before WATCH, which is harmless, and after it.
func (d *redisDice) pipelinedWatch(node int) (steps []redisconn.Step) {
	const write = "INCR|INCR|DEL WATCHED"
	sometimes := func(oneIn int, pattern string) {
		if d.IntN(oneIn) == 0 {
			steps = append(steps, d.plain(node, pattern))
		}
	}
	sometimes(2, write)
	steps = append(steps, d.plain(node, "WATCH WATCHED ( key )"))
	sometimes(2, "GET WATCHED")
	sometimes(8, "SELECT 0|1")
	sometimes(4, write)
	sometimes(4, write)
	sometimes(6, "UNWATCH")
	sometimes(4, "WATCH WATCHED|key")
	d.watching = true
	for range d.IntN(3) {
		steps = append(steps, d.step(node))
	}
	d.watching = false
	return append(steps, d.mixedBlock(node, d.oneOf(redisconn.SentInMulti, redisconn.SentInMulti, redisconn.SentInMulti, redisconn.SentDiscarded)))
}
