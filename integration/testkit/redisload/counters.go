package redisload

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
)

// Counters checks the order of pipelines over several groups. Each writer increments its counters in a circle, a few in each pipeline, with
// reads in between. Readers at other nodes read two of them backwards.
//
//   - Each increment happens once.
//   - A read sees all earlier writes of its pipeline, and no later one.
//   - No reader sees a later write without an earlier one, even after an error.
type Counters struct {
	// Pipelines are those without an error. Errors are the others. Disorder counts readers that saw a later write first.
	Pipelines, Errors, Reads, Disorder atomic.Int64

	t     *testing.T
	name  string
	lives [counterWriters]atomic.Int64 // a writer begins with new counters after an error
}

const (
	counterWriters = 24
	counterReaders = 3
	countersEach   = 5
)

// NewCounters returns a load whose keys begin with name.
func NewCounters(t *testing.T, name string) *Counters { return &Counters{t: t, name: name} }

// Begin starts the clients, which pause for about thinking between two pipelines. A dial function may return nil.
func (c *Counters) Begin(thinking time.Duration, dialWriter, dialReader func(*rand.Rand) *redisconn.Conn) (stop func()) {
	var stopped atomic.Bool
	var running sync.WaitGroup
	for who := range counterWriters + counterReaders {
		random := rand.New(rand.NewPCG(1, uint64(who)))
		proceeds := func() bool {
			time.Sleep(time.Duration(random.Int64N(int64(2 * thinking))))
			return !stopped.Load()
		}
		dial, serve := dialWriter, c.write
		if who >= counterWriters {
			dial, serve = dialReader, c.read
		}
		running.Go(func() {
			for proceeds() {
				if conn := dial(random); conn != nil {
					serve(conn, who, random, proceeds)
					conn.Socket.Close()
				}
				time.Sleep(20 * time.Millisecond)
			}
		})
	}
	return sync.OnceFunc(func() {
		stopped.Store(true)
		running.Wait()
	})
}

func (c *Counters) key(writer int, life int64, i int) string {
	return fmt.Sprint(c.name, ":", writer, ":", life, ":", i)
}

// write returns after the first error.
func (c *Counters) write(conn *redisconn.Conn, who int, random *rand.Rand, proceeds func() bool) {
	life := c.lives[who].Add(1)
	var counts [countersEach]int
	for next := 0; proceeds(); {
		var commands [][]string
		var want []int
		read := func() {
			i := random.IntN(countersEach)
			key := c.key(who, life, i)
			command := []string{"GET", key}
			if random.IntN(4) == 0 {
				command = []string{"MGET", key, key}
			}
			commands = append(commands, command)
			want = append(want, counts[i])
		}
		read()
		for range []int{1, 1, 1, 2, 2, 3, countersEach}[random.IntN(7)] {
			counts[next]++
			commands = append(commands, []string{"INCR", c.key(who, life, next)})
			want = append(want, counts[next])
			next = (next + 1) % countersEach
			read()
		}
		got, ok := numbersOf(conn, commands)
		for i, n := range got {
			if n != want[i] {
				c.t.Errorf("the replies to %q are %v, want %v", commands, got, want)
				return
			}
		}
		if !ok {
			c.Errors.Add(1)
			return
		}
		c.Pipelines.Add(1)
	}
}

func (c *Counters) read(conn *redisconn.Conn, _ int, random *rand.Rand, proceeds func() bool) {
	for proceeds() {
		writer, i := random.IntN(counterWriters), random.IntN(countersEach-1)
		life := c.lives[writer].Load() - int64(random.IntN(8)/7) // sometimes what an error has left
		got, ok := numbersOf(conn, [][]string{{"GET", c.key(writer, life, i+1)}, {"GET", c.key(writer, life, i)}})
		if !ok {
			return
		}
		c.Reads.Add(1)
		if got[1] < got[0] {
			c.Disorder.Add(1)
		}
	}
}

// numbersOf sends a pipeline, and returns its replies up to the first error.
func numbersOf(conn *redisconn.Conn, commands [][]string) (numbers []int, complete bool) {
	results, err := conn.Exchange([]redisconn.Step{{Form: redisconn.SentAlone, Commands: commands}})
	if err != nil {
		return nil, false
	}
	for _, reply := range results[0].Items {
		if reply.Text[0] == '-' {
			return numbers, false
		}
		numbers = append(numbers, numberIn(reply))
	}
	return numbers, true
}

// numberIn returns 0 for a missing key. Of a list, it takes the last element.
func numberIn(reply redis.Reply) int {
	if len(reply.Items) > 0 {
		reply = reply.Items[len(reply.Items)-1]
	}
	words := strings.Fields(reply.Text)
	n, _ := strconv.Atoi(strings.TrimPrefix(words[len(words)-1], ":"))
	return n
}

// Check fails the test if a reader has seen disorder.
func (c *Counters) Check() {
	c.t.Helper()
	c.t.Logf("%d pipelines, %d more with an error, and %d pairs of reads", c.Pipelines.Load(), c.Errors.Load(), c.Reads.Load())
	if n := c.Disorder.Load(); n > 0 || c.Reads.Load() == 0 {
		c.t.Errorf("%d of %d pairs of reads saw a later write without an earlier one", n, c.Reads.Load())
	}
}
