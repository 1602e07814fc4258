package integration

import (
	"bufio"
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/short"
)

// TestNoJobIsLostWhenNodesDie has workers take jobs out of a list with BLPOP, while each node is killed once.
func TestNoJobIsLostWhenNodesDie(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	const workers, batch = 12, 300
	c := startCluster(t, 3)
	list, j := c.client.ListAt("jobs"), jobs{done: map[string]int{}}
	ctx, stop := context.WithCancel(t.Context())
	var all sync.WaitGroup
	defer all.Wait()
	defer stop()
	for i := range workers {
		all.Go(func() {
			for node := i; ctx.Err() == nil; node++ {
				j.takeAt(ctx, c.nodes[node%len(c.nodes)])
			}
		})
	}
	for _, n := range c.nodes {
		for i := range batch {
			job := fmt.Sprintf("%s-%d", n.ID, i)
			if _, _, err := list.Push(t.Context(), []string{job}); err != nil {
				t.Fatal(err)
			}
			j.mu.Lock()
			j.sent = append(j.sent, job)
			j.mu.Unlock()
			if i == batch/2 {
				n.kill()
			}
		}
		j.await(t)
		n.start()
		c.waitCaughtUpUnderLoad()
	}
	t.Logf("%d jobs are done, %d of them twice", len(j.sent), j.again())
}

// await returns once all jobs that were sent are done. A backlog may take its time, as long as it shrinks.
func (j *jobs) await(t *testing.T) {
	t.Helper()
	for left := len(j.lost()); left > 0; left = len(j.lost()) {
		eventually(t, "another job is done", func() error {
			lost := j.lost()
			if len(lost) < left {
				return nil
			}
			j.mu.Lock()
			defer j.mu.Unlock()
			return fmt.Errorf("%d of %d are not: %q …; the last failure of a worker: %s", len(lost), len(j.sent), lost[:min(len(lost), 10)], j.failure)
		})
	}
}

// takeAt takes jobs at a node until the connection breaks.
func (j *jobs) takeAt(ctx context.Context, n *liveNode) {
	near, err := n.dialRedis()
	if err != nil {
		<-time.After(20 * time.Millisecond)
		return
	}
	defer near.Close()
	defer context.AfterFunc(ctx, func() { near.Close() })()
	for conn := (&redisConn{near, bufio.NewReader(near)}); ; {
		answer, err := conn.do("BLPOP", "jobs", "1")
		if err != nil || answer[0] == '-' {
			j.mu.Lock()
			j.failure = fmt.Sprintf("%q, %v at %s, %s", answer, err, n.ID, time.Now().Format(time.TimeOnly))
			j.mu.Unlock()
		}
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
