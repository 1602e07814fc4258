package integration

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/short"
	"github.com/ringraft/ringraft/op"
)

// TestSimNoJobIsLost has workers take jobs out of lists with BRPOP, as Celery, RQ and Sidekiq do, while nodes are cut off, die and come
// back. Workers read slowly. So nodes die while an answer is on its way, too.
func TestSimNoJobIsLost(t *testing.T) {
	short.Skip(t)
	for seed := range uint64(orLong(3, 40)) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			simulate(t, 2, func(t *testing.T, c *simCluster) { jobsWhileNodesFail(t, c, seed) })
		})
	}
}

// jobs are those that are sent, and how often each was done.
type jobs struct {
	mu      sync.Mutex
	sent    []string // and acknowledged
	done    map[string]int
	failure string // the last one of a worker on processes
}

func (j *jobs) lost() (lost []string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, job := range j.sent {
		if j.done[job] == 0 {
			lost = append(lost, job)
		}
	}
	return lost
}

// again is how often a job was done that had been done before.
func (j *jobs) again() (n int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, times := range j.done {
		n += times - 1
	}
	return n
}

// send puts jobs into the lists until the end.
func (j *jobs) send(c *simCluster, random *rand.Rand, end time.Time) {
	for n := 0; time.Now().Before(end); n++ {
		list, job := fmt.Appendf(nil, "jobs%d", random.IntN(3)), fmt.Sprintf("%d at %d", n, end.Unix())
		push := op.Element{Key: list, Name: []byte("lpush"), Args: [][]byte{[]byte(job)}, Seed: random.Uint64()}
		if res := c.at(c.init[random.IntN(len(c.init))].ID, push, op.Local); res.Err == nil {
			j.mu.Lock()
			j.sent = append(j.sent, job)
			j.mu.Unlock()
		}
		time.Sleep(4 * time.Millisecond)
	}
}

// work takes jobs at a node until the end, or until the node dies.
func (j *jobs) work(l *simFront, random *rand.Rand, end time.Time) {
	near, far := net.Pipe()
	defer near.Close()
	select {
	case l.conns <- far:
	case <-l.ended:
		return
	}
	for conn := (&redisConn{near, bufio.NewReader(near)}); time.Now().Before(end); {
		if conn.send("BRPOP", "jobs0", "jobs1", "jobs2", "0.1") != nil {
			return
		}
		time.Sleep(time.Duration(random.IntN(100)) * time.Millisecond) // an answer waits for so long
		answer, err := conn.read()
		if err != nil {
			return
		}
		if lines := strings.Split(answer, "\r\n"); len(lines) > 4 {
			j.mu.Lock()
			j.done[lines[4]]++
			j.mu.Unlock()
		}
	}
}

func jobsWhileNodesFail(t *testing.T, c *simCluster, seed uint64) {
	const rounds, workers = 12, 4 // at each node
	random := rand.New(rand.NewPCG(seed, 3))
	c.fabric.SetDelay(time.Duration(seed%3) * time.Millisecond)
	fronts, down := map[string]*simFront{}, ""
	j := jobs{done: map[string]int{}}
	for round := range rounds + 10 {
		var all sync.WaitGroup
		end := time.Now().Add(2 * time.Second)
		if round < rounds {
			sender := rand.New(rand.NewPCG(seed, random.Uint64()))
			all.Go(func() { j.send(c, sender, end) })
		}
		for _, m := range c.init {
			if c.nodes[m.ID].node == nil {
				continue
			}
			if c.nodes[m.ID].ending == nil {
				fronts[m.ID] = c.serveRedis(m.ID)
			}
			for range workers {
				front, reader := fronts[m.ID], rand.New(rand.NewPCG(seed, random.Uint64()))
				all.Go(func() { j.work(front, reader, end) })
			}
		}
		time.Sleep(time.Second)
		switch {
		case round < rounds && down == "" && round%4 < 3: // a death is what matters here
			down = c.init[random.IntN(len(c.init))].ID
			c.halt(down)
		case round < rounds:
			down = c.nextFault(random, down)
		case down != "":
			c.restart(down)
			down = ""
		default:
			c.fabric.HealAll()
		}
		all.Wait()
	}
	if lost := j.lost(); len(lost) > 0 || len(j.sent) < rounds*50 {
		t.Errorf("%d of %d jobs are lost: %q", len(lost), len(j.sent), lost)
	}
	if again := j.again(); again > rounds*3*workers {
		t.Errorf("%d of %d jobs were done twice", again, len(j.sent))
	}
	t.Logf("%d jobs are done, %d of them twice", len(j.sent), j.again())
}

// TestSimElementsComeBackFromDeadNodes, unless their client has them for sure.
func TestSimElementsComeBackFromDeadNodes(t *testing.T) {
	ask := func(conn *redisConn, args ...string) string {
		answer, err := conn.do(args...)
		if err != nil {
			t.Errorf("%q: %v", args, err)
		}
		return answer
	}
	const popped = "*2\r\n$1\r\nq\r\n$3\r\njob\r\n"
	for name, test := range map[string]struct {
		client func(c *simCluster, conn *redisConn) // what happens after BRPOP
		back   bool
	}{
		"it has read nothing": {func(c *simCluster, _ *redisConn) {
			time.Sleep(100 * time.Millisecond)
			c.halt("n1")
		}, true},
		"it has read nothing for long": {func(c *simCluster, _ *redisConn) {
			time.Sleep(3 * time.Second)
			c.halt("n1")
		}, true},
		"it registers the job": {func(c *simCluster, conn *redisConn) {
			_, _ = conn.read()
			ask(conn, "PING")
			time.Sleep(100 * time.Millisecond)
			c.halt("n1")
		}, true},
		"it has popped again": {func(c *simCluster, conn *redisConn) {
			_, _ = conn.read()
			ask(conn, "RPOP", "q")
			time.Sleep(100 * time.Millisecond) // in an idle group, the confirmation waits 50 ms for a commit
			c.halt("n1")
		}, false},
		"it has had the element for long": {func(c *simCluster, conn *redisConn) {
			_, _ = conn.read()
			time.Sleep(3 * time.Second)
			c.halt("n1")
		}, false},
		"it has left": {func(_ *simCluster, conn *redisConn) {
			_, _ = conn.read()
			conn.conn.Close()
		}, false},
		"it has left because it has lost another node": {func(c *simCluster, conn *redisConn) {
			_, _ = conn.read()
			c.halt("n3")
			conn.conn.Close()
		}, true},
	} {
		for _, command := range []string{"BRPOP q 0", "LPOP q"} {
			t.Run(command+", "+name, func(t *testing.T) {
				simulate(t, 2, func(t *testing.T, c *simCluster) {
					conns := map[string]*redisConn{}
					for _, id := range []string{"n1", "n2"} {
						near, far := net.Pipe()
						defer near.Close()
						c.serveRedis(id).conns <- far
						conns[id] = &redisConn{near, bufio.NewReader(near)}
					}
					ask(conns["n2"], "LPUSH", "q", "job")
					if err := conns["n1"].send(strings.Fields(command)...); err != nil {
						t.Fatal(err)
					}
					time.Sleep(10 * time.Millisecond)
					test.client(c, conns["n1"])
					if got := ask(conns["n2"], "BRPOP", "q", "15"); (got == popped) != test.back {
						t.Errorf("another client got %q, want the element: %v", got, test.back)
					}
				})
			})
		}
	}
}

// TestSimElementsComeBackAfterAnEarlierDeath: a worker that was idle learns of a dead node only when it registers its next job there.
func TestSimElementsComeBackAfterAnEarlierDeath(t *testing.T) {
	simulate(t, 2, func(t *testing.T, c *simCluster) {
		front := c.serveRedis("n1")
		connect := func() *redisConn {
			near, far := net.Pipe()
			front.conns <- far
			return &redisConn{near, bufio.NewReader(near)}
		}
		last := func(conn *redisConn, want string, args ...string) {
			t.Helper()
			defer conn.conn.Close()
			if got, err := conn.do(args...); !strings.Contains(got, want) {
				t.Errorf("%q: got %q, %v, want %q", args, got, err, want)
			}
		}
		worker := connect()
		last(connect(), ":1", "LPUSH", "q", "job")
		c.halt("n3")
		time.Sleep(5 * time.Second)
		last(worker, "job", "BRPOP", "q", "15")
		last(connect(), "job", "BRPOP", "q", "15") // this client came after the death, so it keeps the job
		last(connect(), "*-1", "BRPOP", "q", "15")
	})
}
