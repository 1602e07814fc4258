package redis

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/redisload"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/rule"
)

// TestSimNoJobIsLost has workers take jobs out of lists with BRPOP, as Celery, RQ and Sidekiq do, while nodes are cut off, die and come
// back. Workers read slowly. So nodes die while an answer is on its way, too.
func TestSimNoJobIsLost(t *testing.T) {
	short.Skip(t)
	for seed := range uint64(suite.OrLong(3, 40)) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) { jobsWhileNodesFail(t, c, seed) })
		})
	}
}

// sendJobs puts jobs into the lists until the end.
func sendJobs(j *redisload.Jobs, c *simcluster.Cluster, random *rand.Rand, end time.Time) {
	for n := 0; time.Now().Before(end); n++ {
		list, job := fmt.Appendf(nil, "jobs%d", random.IntN(3)), fmt.Sprintf("%d at %d", n, end.Unix())
		push := op.Element{Key: list, Name: []byte("lpush"), Args: [][]byte{[]byte(job)}, Seed: random.Uint64()}
		if res := c.At(c.Init[random.IntN(len(c.Init))].ID, push, op.Local); res.Err == nil {
			j.Mu.Lock()
			j.Sent = append(j.Sent, job)
			j.Mu.Unlock()
		}
		time.Sleep(4 * time.Millisecond)
	}
}

// workOnJobs takes jobs at a node until the end, or until the node dies.
func workOnJobs(j *redisload.Jobs, l *simcluster.Front, random *rand.Rand, end time.Time) {
	near, far := net.Pipe()
	defer near.Close()
	select {
	case l.Conns <- far:
	case <-l.Ended:
		return
	}
	for conn := (&redisconn.Conn{Socket: near, In: bufio.NewReader(near)}); time.Now().Before(end); {
		if conn.Send("BRPOP", "jobs0", "jobs1", "jobs2", "0.1") != nil {
			return
		}
		time.Sleep(time.Duration(random.IntN(100)) * time.Millisecond) // an answer waits for so long
		answer, err := conn.Read()
		if err != nil {
			return
		}
		if lines := strings.Split(answer, "\r\n"); len(lines) > 4 {
			j.Mu.Lock()
			j.Done[lines[4]]++
			j.Mu.Unlock()
		}
	}
}

func jobsWhileNodesFail(t *testing.T, c *simcluster.Cluster, seed uint64) {
	const rounds, workers = 12, 4 // at each node
	random := rand.New(rand.NewPCG(seed, 3))
	c.Fabric.SetDelay(time.Duration(seed%3) * time.Millisecond)
	fronts, down := map[string]*simcluster.Front{}, ""
	j := redisload.Jobs{Done: map[string]int{}}
	for round := range rounds + 10 {
		var all sync.WaitGroup
		end := time.Now().Add(2 * time.Second)
		if round < rounds {
			sender := rand.New(rand.NewPCG(seed, random.Uint64()))
			all.Go(func() { sendJobs(&j, c, sender, end) })
		}
		for _, m := range c.Init {
			if c.Nodes[m.ID].Node == nil {
				continue
			}
			if c.Nodes[m.ID].Ending == nil {
				fronts[m.ID] = c.ServeRedis(m.ID)
			}
			for range workers {
				front, reader := fronts[m.ID], rand.New(rand.NewPCG(seed, random.Uint64()))
				all.Go(func() { workOnJobs(&j, front, reader, end) })
			}
		}
		time.Sleep(time.Second)
		switch {
		case round < rounds && down == "" && round%4 < 3: // a death is what matters here
			down = c.Init[random.IntN(len(c.Init))].ID
			c.Halt(down)
		case round < rounds:
			down = c.NextFault(random, down)
		case down != "":
			c.Restart(down)
			down = ""
		default:
			c.Fabric.HealAll()
		}
		all.Wait()
	}
	if lost := j.Lost(); len(lost) > 0 || len(j.Sent) < rounds*50 {
		t.Errorf("%d of %d jobs are lost: %q", len(lost), len(j.Sent), lost)
	}
	if again := j.Again(); again > rounds*3*workers {
		t.Errorf("%d of %d jobs were done twice", again, len(j.Sent))
	}
	t.Logf("%d jobs are done, %d of them twice", len(j.Sent), j.Again())
}

// TestSimElementsComeBackFromDeadNodes, unless their client has them for sure.
func TestSimElementsComeBackFromDeadNodes(t *testing.T) {
	ask := func(conn *redisconn.Conn, args ...string) string {
		answer, err := conn.Do(args...)
		if err != nil {
			t.Errorf("%q: %v", args, err)
		}
		return answer
	}
	const finalPop = "RPOP q" // LPOP has a rule for redelivery
	const popped = "*2\r\n$1\r\nq\r\n$3\r\njob\r\n"
	for name, test := range map[string]struct {
		client func(c *simcluster.Cluster, conn *redisconn.Conn) // what happens after BRPOP
		back   bool
	}{
		"it has read nothing": {func(c *simcluster.Cluster, _ *redisconn.Conn) {
			time.Sleep(100 * time.Millisecond)
			c.Halt("n1")
		}, true},
		"it has read nothing for long": {func(c *simcluster.Cluster, _ *redisconn.Conn) {
			time.Sleep(3 * time.Second)
			c.Halt("n1")
		}, true},
		"it registers the job": {func(c *simcluster.Cluster, conn *redisconn.Conn) {
			_, _ = conn.Read()
			ask(conn, "PING")
			time.Sleep(100 * time.Millisecond)
			c.Halt("n1")
		}, true},
		"it has popped again": {func(c *simcluster.Cluster, conn *redisconn.Conn) {
			_, _ = conn.Read()
			ask(conn, "RPOP", "q")
			time.Sleep(100 * time.Millisecond) // in an idle group, the confirmation waits 50 ms for a commit
			c.Halt("n1")
		}, false},
		"it has written since": {func(c *simcluster.Cluster, conn *redisconn.Conn) {
			_, _ = conn.Read()
			time.Sleep(time.Millisecond)
			ask(conn, "INCR", "done")
			c.Halt("n1")
		}, false},
		"it has had the element for long": {func(c *simcluster.Cluster, conn *redisconn.Conn) {
			_, _ = conn.Read()
			time.Sleep(3 * time.Second)
			c.Halt("n1")
		}, false},
		"it has left": {func(_ *simcluster.Cluster, conn *redisconn.Conn) {
			_, _ = conn.Read()
			conn.Socket.Close()
		}, false},
		"it has left because it has lost another node": {func(c *simcluster.Cluster, conn *redisconn.Conn) {
			_, _ = conn.Read()
			c.Halt("n3")
			conn.Socket.Close()
		}, true},
	} {
		for _, command := range []string{"BRPOP q 0", "LPOP q", finalPop} {
			t.Run(command+", "+name, func(t *testing.T) {
				simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) {
					c.Do(clusterop.SetRule{Rule: rule.Rule{Prefix: "q", Redelivery: command == "LPOP q"}}, op.Local)
					conns := map[string]*redisconn.Conn{}
					for _, id := range []string{"n1", "n2"} {
						near, far := net.Pipe()
						defer near.Close()
						c.ServeRedis(id).Conns <- far
						conns[id] = &redisconn.Conn{Socket: near, In: bufio.NewReader(near)}
					}
					ask(conns["n2"], "LPUSH", "q", "job")
					if err := conns["n1"].Send(strings.Fields(command)...); err != nil {
						t.Fatal(err)
					}
					time.Sleep(10 * time.Millisecond)
					test.client(c, conns["n1"])
					back := test.back && command != finalPop
					if got := ask(conns["n2"], "BRPOP", "q", "15"); (got == popped) != back {
						t.Errorf("another client got %q, want the element: %v", got, back)
					}
				})
			})
		}
	}
}

// TestSimElementsComeBackAfterAnEarlierDeath: a worker that was idle learns of a dead node only when it registers its next job there.
func TestSimElementsComeBackAfterAnEarlierDeath(t *testing.T) {
	simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) {
		front := c.ServeRedis("n1")
		connect := func() *redisconn.Conn {
			near, far := net.Pipe()
			front.Conns <- far
			return &redisconn.Conn{Socket: near, In: bufio.NewReader(near)}
		}
		last := func(conn *redisconn.Conn, want string, args ...string) {
			t.Helper()
			defer conn.Socket.Close()
			if got, err := conn.Do(args...); !strings.Contains(got, want) {
				t.Errorf("%q: got %q, %v, want %q", args, got, err, want)
			}
		}
		worker := connect()
		last(connect(), ":1", "LPUSH", "q", "job")
		c.Halt("n3")
		time.Sleep(5 * time.Second)
		last(worker, "job", "BRPOP", "q", "15")
		last(connect(), "job", "BRPOP", "q", "15") // this client came after the death, so it keeps the job
		last(connect(), "*-1", "BRPOP", "q", "15")
	})
}
