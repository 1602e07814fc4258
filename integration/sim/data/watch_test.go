package data

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/internal/op"
)

// mirror is a copy of the records that a watch keeps up to date.
type mirror struct {
	records map[string]string
	cursor  string
	resets  int
}

// read reads everything, and begins to watch from before that.
func (m *mirror) read(ctx context.Context, cl *client.Client) error {
	_, cursor, err := cl.WatchBatch(ctx, "", 1, 0, client.WatchPrefix())
	if err != nil {
		return err
	}
	records := map[string]string{}
	for e, err := range cl.Scan(ctx, "", client.WithValues()) {
		if err != nil {
			return err
		}
		records[e.Key] = string(e.Bytes)
	}
	m.records, m.cursor = records, cursor
	m.resets++
	return nil
}

// follow takes the next event, and stores the cursor behind it: whoever dies now goes on from there.
func (m *mirror) follow(ctx context.Context, cl *client.Client) error {
	for e, err := range cl.Watch(ctx, "", client.WatchPrefix(), client.WatchFrom(m.cursor)) {
		switch {
		case errors.Is(err, client.ErrGone):
			return m.read(ctx, cl)
		case err != nil:
			return err
		case e.Why == "set":
			m.records[e.Key] = string(e.Value.Bytes)
		case e.Why != "ttl":
			delete(m.records, e.Key)
		}
		m.cursor = e.Cursor()
		return nil
	}
	return ctx.Err()
}

// TestSimWatcherHasTheWholeState: a reader that dies after each event, and goes on at any node, ends with what the
// cluster has, while nodes fail and get snapshots.
func TestSimWatcherHasTheWholeState(t *testing.T) {
	for seed := range uint64(3) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			simcluster.RunWithShortLogs(t, 2, func(t *testing.T, c *simcluster.Cluster) { mirrorWhileNodesFail(t, c, seed) })
		})
	}
}

func mirrorWhileNodesFail(t *testing.T, c *simcluster.Cluster, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 1))
	ctx := context.Background()
	anywhere := func() *client.Client {
		for {
			if cl := c.From(c.Init[random.IntN(3)].ID); cl != nil {
				return cl
			}
		}
	}
	var m mirror
	if err := m.read(ctx, anywhere()); err != nil {
		t.Fatal(err)
	}
	down := ""
	for i := range suite.Often(600) {
		key := fmt.Sprintf("k%d", random.IntN(20))
		cl := anywhere()
		writing, cancel := context.WithTimeout(ctx, time.Second)
		switch random.IntN(5) {
		case 0:
			_, _ = cl.Delete(writing, key)
		case 1:
			_, _ = cl.Set(writing, key, fmt.Append(nil, i), client.WithTTL(300*time.Millisecond))
		default:
			_, _ = cl.Set(writing, key, fmt.Append(nil, i))
		}
		cancel()
		if i%50 == 0 {
			down = c.NextFault(random, down)
		}
		if random.IntN(4) == 0 {
			reading, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
			_ = m.follow(reading, anywhere())
			cancel()
		}
	}
	c.Fabric.HealAll()
	if down != "" {
		c.Restart(down)
	}
	c.WaitReady()
	time.Sleep(time.Second) // whatever had a time to live is removed
	want := mirror{}
	if err := want.read(ctx, anywhere()); err != nil {
		t.Fatal(err)
	}
	for range 2000 {
		reading, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		err := m.follow(reading, anywhere())
		cancel()
		if errors.Is(err, context.DeadlineExceeded) && maps.Equal(m.records, want.records) {
			t.Logf("%d records, read %d times", len(m.records), m.resets)
			return
		}
	}
	t.Errorf("the watcher has %v, the cluster %v", m.records, want.records)
}

// TestSimCutOffNodeKeepsNobodyWaiting: its clients hear that, and ask elsewhere.
func TestSimCutOffNodeKeepsNobodyWaiting(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		time.Sleep(time.Second) // until the last follower has opened its replica
		cutOff := c.Without(c.Leader(1))[0]
		key := []byte("k")
		first := c.At(cutOff, op.Follow{OnSlot: testhash.Hash().SlotOf(key), Key: key, Limit: 1}, op.Local)
		start, err := op.DecodeCursor(first.Next)
		if err != nil {
			t.Fatal(first.Err, err)
		}
		follow := op.Follow{OnSlot: testhash.Hash().SlotOf(key), Key: key, From: start, Limit: 1, Wait: 1000}
		if res := c.At(cutOff, follow, op.Local); res.Err != nil || len(res.Detail) > 0 {
			t.Errorf("a wait in vain: %+v", res)
		}
		ended := make(chan error, 1)
		go func() {
			for _, err := range c.From(cutOff).Watch(context.Background(), "k") {
				ended <- err
			}
		}()
		time.Sleep(time.Second)
		c.Fabric.Isolate(cutOff)
		time.Sleep(3 * time.Second)
		began := time.Now()
		if res := c.At(cutOff, follow, op.Local); !res.Err.Is(op.ErrUnavailable) || time.Since(began) > 3*time.Second {
			t.Errorf("a wait at a node that is cut off: %+v after %v", res, time.Since(began))
		}
		if err := <-ended; !errors.Is(err, client.ErrUnavailable) || time.Since(began) > time.Minute {
			t.Errorf("a watch at a node that is cut off ends with %v after %v", err, time.Since(began))
		}
	})
}

// leavingClient notes when its read was answered.
type leavingClient struct {
	left     atomic.Bool
	answered chan time.Time
}

func (c *leavingClient) Reply(op.Result) { c.answered <- time.Now() }
func (c *leavingClient) Left() bool      { return c.left.Load() }

// TestSimWaitsEnd with their patience, with their client, or with their node.
func TestSimWaitsEnd(t *testing.T) {
	simcluster.InFakeTime(t, func(t *testing.T) {
		const leaves, stops = time.Second, 4 * time.Second
		c := simcluster.NewUnformed(t, 3, 1)
		c.Form()
		c.Do(op.Set{Key: []byte("k")}, op.Local)
		node, start := c.Leader(1), time.Now()
		wanted := map[*leavingClient]time.Duration{}
		for i, n := range rand.Perm(500) {
			patience := time.Duration(1+n) * 10 * time.Millisecond
			cl := &leavingClient{answered: make(chan time.Time, 1)}
			if wanted[cl] = min(patience, stops); i%2 == 0 {
				wanted[cl] = min(patience, leaves)
				time.AfterFunc(leaves, func() { cl.left.Store(true) })
			}
			c.Nodes[node].Node.Front().Serve(op.Request{Op: op.Follow{Prefix: true, From: op.Cursor{Index: 1 << 40}, Limit: 1, Wait: patience.Milliseconds()}}, cl)
		}
		time.Sleep(stops)
		c.Halt(node)
		for cl, want := range wanted {
			if took := (<-cl.answered).Sub(start); took < want || took > want+200*time.Millisecond {
				t.Fatalf("a wait has ended after %v, want %v", took, want)
			}
		}
	})
}
