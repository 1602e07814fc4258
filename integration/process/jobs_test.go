package process

import (
	"bufio"
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/redisload"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// TestNoJobIsLostWhenNodesDie has workers take jobs out of a list with BLPOP, while each node is killed once.
func TestNoJobIsLostWhenNodesDie(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	const workers, batch = 12, 300
	c := livecluster.Start(t, 3)
	list, j := c.Client.ListAt("jobs"), redisload.Jobs{Done: map[string]int{}}
	ctx, stop := context.WithCancel(t.Context())
	var all sync.WaitGroup
	defer all.Wait()
	defer stop()
	for i := range workers {
		all.Go(func() {
			for node := i; ctx.Err() == nil; node++ {
				takeJobsAt(&j, ctx, c.Nodes[node%len(c.Nodes)])
			}
		})
	}
	for _, n := range c.Nodes {
		for i := range batch {
			job := fmt.Sprintf("%s-%d", n.ID, i)
			if _, _, err := list.Push(t.Context(), []string{job}); err != nil {
				t.Fatal(err)
			}
			j.Mu.Lock()
			j.Sent = append(j.Sent, job)
			j.Mu.Unlock()
			if i == batch/2 {
				n.Kill()
			}
		}
		awaitJobs(&j, t)
		n.Start()
		waitCaughtUpUnderLoad(c)
	}
	t.Logf("%d jobs are done, %d of them twice", len(j.Sent), j.Again())
}

// awaitJobs returns once all jobs that were sent are done. A backlog may take its time, as long as it shrinks.
func awaitJobs(j *redisload.Jobs, t *testing.T) {
	t.Helper()
	for left := len(j.Lost()); left > 0; left = len(j.Lost()) {
		suite.Eventually(t, "another job is done", func() error {
			lost := j.Lost()
			if len(lost) < left {
				return nil
			}
			j.Mu.Lock()
			defer j.Mu.Unlock()
			return fmt.Errorf("%d of %d are not: %q …; the last failure of a worker: %s", len(lost), len(j.Sent), lost[:min(len(lost), 10)], j.Failure)
		})
	}
}

// takeJobsAt takes jobs at a node until the connection breaks.
func takeJobsAt(j *redisload.Jobs, ctx context.Context, n *livecluster.Node) {
	near, err := n.DialRedis()
	if err != nil {
		<-time.After(20 * time.Millisecond)
		return
	}
	defer near.Close()
	defer context.AfterFunc(ctx, func() { near.Close() })()
	for conn := (&redisconn.Conn{Socket: near, In: bufio.NewReader(near)}); ; {
		answer, err := conn.Do("BLPOP", "jobs", "1")
		if err != nil || answer[0] == '-' {
			j.Mu.Lock()
			j.Failure = fmt.Sprintf("%q, %v at %s, %s", answer, err, n.ID, time.Now().Format(time.TimeOnly))
			j.Mu.Unlock()
		}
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
