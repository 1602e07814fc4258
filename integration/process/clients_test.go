package process

import (
	"context"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// TestNoLateHolderWrites is TestSimNoLateHolderWrites on processes. In a soak of ten minutes, locks are taken over 100,000 times.
func TestNoLateHolderWrites(t *testing.T) {
	suite.OnlyLong(t, "TestSimNoLateHolderWrites does the same in fake time")
	t.Parallel()
	c := livecluster.Start(t, 3)
	underAllFaults(c, fencedLocks(c, 128))
}

// fencedLocks has as many holders as locks.
func fencedLocks(c *livecluster.Cluster, holders int) feature {
	r := workload.NewFencedRegisters(c.T, holders, 20)
	return feature{activities: []activity{by(holders, r.Hold)}, check: func() { r.Check(true) }}
}

// TestEveryJobIsDoneOnce is TestSimEveryJobIsDoneOnce on processes.
func TestEveryJobIsDoneOnce(t *testing.T) {
	suite.OnlyLong(t, "TestSimEveryJobIsDoneOnce does the same in fake time")
	t.Parallel()
	c := livecluster.Start(t, 3)
	underAllFaults(c, jobQueues(c, 8))
}

func jobQueues(c *livecluster.Cluster, producers int) feature {
	l := workload.NewJobLedger(c.T, 16, 20)
	return feature{activities: []activity{by(producers, l.Push), by(4*producers, l.Work)}, check: func() { l.Finish(c.Client, true) }}
}

// TestSagasEndWholeOrUndone is TestSimSagasEndWholeOrUndone on processes.
func TestSagasEndWholeOrUndone(t *testing.T) {
	suite.OnlyLong(t, "TestSimSagasEndWholeOrUndone does the same in fake time")
	t.Parallel()
	c := livecluster.Start(t, 3)
	underAllFaults(c, sagas(c, 4))
}

func sagas(c *livecluster.Cluster, starters int) feature {
	l := workload.NewSagaLedger(c.T)
	return feature{activities: []activity{by(starters, l.Start), by(8, l.Work), by(1, l.Undo)}, check: func() { l.Finish(c.Client) }}
}

// TestNoEventIsLost is TestSimNoEventIsLost on processes: relays post the events to a server, and are killed, too.
func TestNoEventIsLost(t *testing.T) {
	suite.OnlyLong(t, "TestSimNoEventIsLost does nearly the same in fake time")
	t.Parallel()
	c := livecluster.Start(t, 3)
	underAllFaults(c, outboxes(c, 16))
}

func outboxes(c *livecluster.Cluster, emitters int) feature {
	w := workload.NewOutboxWatch(c.T, 200)
	dice := rand.New(rand.NewPCG(1, 1)) // is used under the lock of w
	hook := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		key, bad := url.PathUnescape(r.Header.Get("Ringraft-Key"))
		_, id, _ := strings.Cut(r.Header.Get("Webhook-Id"), ":")
		if err != nil || bad != nil || w.Handle(id, key, string(body), dice, 2*time.Second) != nil {
			out.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	c.T.Cleanup(hook.Close)
	emit := activity{emitters, func(ctx context.Context, cl *client.Client, random *rand.Rand) {
		w.Emit(cl, random)
		_ = suite.Sleep(ctx, time.Duration(random.IntN(20))*time.Millisecond)
	}}
	relay := activity{3, func(ctx context.Context, _ *client.Client, random *rand.Rand) { // it is killed after a while
		cmd := c.CommandLine().Command("outbox", "relay", "orders", "--to", hook.URL, "--group", "mail", "--lease", "1s")
		if err := cmd.Start(); err != nil {
			c.T.Error(err)
			return
		}
		_ = suite.Sleep(ctx, time.Duration(1+random.IntN(6))*time.Second)
		_ = cmd.Process.Kill() // it fails only for a process that has ended
		_ = cmd.Wait()
	}}
	return feature{activities: []activity{emit, relay}, check: func() { w.Check(c.Client) }}
}
