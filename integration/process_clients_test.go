package integration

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
)

// TestNoLateHolderWrites is TestSimNoLateHolderWrites on processes. In a soak of ten minutes, locks are taken over 100,000 times.
func TestNoLateHolderWrites(t *testing.T) {
	onlyLong(t, "TestSimNoLateHolderWrites does the same in fake time")
	t.Parallel()
	c := startCluster(t, 3)
	c.underAllFaults(fencedLocks(c, 128))
}

// fencedLocks has as many holders as locks.
func fencedLocks(c *liveCluster, holders int) feature {
	r := newFencedRegisters(c.t, holders, 20)
	return feature{activities: []activity{by(holders, r.hold)}, check: func() { r.check(true) }}
}

// TestEveryJobIsDoneOnce is TestSimEveryJobIsDoneOnce on processes.
func TestEveryJobIsDoneOnce(t *testing.T) {
	onlyLong(t, "TestSimEveryJobIsDoneOnce does the same in fake time")
	t.Parallel()
	c := startCluster(t, 3)
	c.underAllFaults(jobQueues(c, 8))
}

func jobQueues(c *liveCluster, producers int) feature {
	l := newJobLedger(c.t, 16, 20)
	return feature{activities: []activity{by(producers, l.push), by(4*producers, l.work)}, check: func() { l.finish(c.client, true) }}
}

// TestSagasEndWholeOrUndone is TestSimSagasEndWholeOrUndone on processes.
func TestSagasEndWholeOrUndone(t *testing.T) {
	onlyLong(t, "TestSimSagasEndWholeOrUndone does the same in fake time")
	t.Parallel()
	c := startCluster(t, 3)
	c.underAllFaults(sagas(c, 4))
}

func sagas(c *liveCluster, starters int) feature {
	l := newSagaLedger(c.t)
	return feature{activities: []activity{by(starters, l.start), by(8, l.work), by(1, l.undo)}, check: func() { l.finish(c.client) }}
}

// TestNoEventIsLost is TestSimNoEventIsLost on processes: relays post the events to a server, and are killed, too.
func TestNoEventIsLost(t *testing.T) {
	onlyLong(t, "TestSimNoEventIsLost does nearly the same in fake time")
	t.Parallel()
	c := startCluster(t, 3)
	c.underAllFaults(outboxes(c, 16))
}

func outboxes(c *liveCluster, emitters int) feature {
	w := newOutboxWatch(c.t, 200)
	dice := rand.New(rand.NewPCG(1, 1)) // is used under the lock of w
	hook := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		key, bad := url.PathUnescape(r.Header.Get("Ringraft-Key"))
		_, id, _ := strings.Cut(r.Header.Get("Webhook-Id"), ":")
		if err != nil || bad != nil || w.handle(id, key, string(body), dice, 2*time.Second) != nil {
			out.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	c.t.Cleanup(hook.Close)
	emit := activity{emitters, func(ctx context.Context, cl *client.Client, random *rand.Rand) {
		w.emit(cl, random)
		_ = wait(ctx, time.Duration(random.IntN(20))*time.Millisecond)
	}}
	relay := activity{3, func(ctx context.Context, _ *client.Client, random *rand.Rand) { // it is killed after a while
		cmd := c.commandLine().command("outbox", "relay", "orders", "--to", hook.URL, "--group", "mail", "--lease", "1s")
		if err := cmd.Start(); err != nil {
			c.t.Error(err)
			return
		}
		_ = wait(ctx, time.Duration(1+random.IntN(6))*time.Second)
		_ = cmd.Process.Kill() // it fails only for a process that has ended
		_ = cmd.Wait()
	}}
	return feature{activities: []activity{emit, relay}, check: func() { w.check(c.client) }}
}
