package process

// These features are small. So they have no tests of their own on processes, and run only in TestEverythingAtOnce.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisload"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// reservations sells pairs of adjacent seats. No seat may be sold twice.
func reservations(c *livecluster.Cluster) feature {
	var buyers atomic.Int64
	var sold sync.Map // the seats whose sale was acknowledged
	seat := func(n int64) string { return fmt.Sprint("seat ", n) }
	buy := func(ctx context.Context, cl *client.Client, random *rand.Rand) {
		first := buyers.Add(1)/2 + random.Int64N(4)
		seats := []string{seat(first), seat(first + 1)}
		held, err := cl.ReserveAll(ctx, seats, 300*time.Millisecond)
		if workload.Failed(c.T, err, client.ErrBusy) || think(ctx, 400*time.Millisecond) != nil {
			return
		}
		if !workload.Failed(c.T, cl.Confirm(ctx, held, client.AddOp(seats[0], 1), client.AddOp(seats[1], 1)), client.ErrFenced) {
			sold.Store(seats[0], true)
			sold.Store(seats[1], true)
		}
	}
	return feature{activities: []activity{{3, buy}}, check: func() {
		count := 0
		for n := range buyers.Load()/2 + 5 {
			v, err := c.Client.Get(c.T.Context(), seat(n))
			_, sure := sold.Load(seat(n))
			switch {
			case err == nil && string(v.Bytes) == "1":
				count++
			case sure || !errors.Is(err, client.ErrNotFound):
				c.T.Errorf("%s was sold %q times, %v; a buyer is sure to have it: %v", seat(n), v.Bytes, err, sure)
			}
		}
		c.T.Logf("%d seats were sold to %d buyers", count, buyers.Load())
		if count == 0 {
			c.T.Error("that proves little")
		}
	}}
}

// semaphores has four clients compete for two units. At no time may three of them have a lease.
func semaphores(c *livecluster.Cluster) feature {
	const units = 2
	var mu sync.Mutex
	var grants atomic.Int64
	leases := map[uint64]time.Time{} // their ends, by token
	hold := func(ctx context.Context, cl *client.Client, _ *rand.Rand) {
		g, err := cl.Acquire(ctx, "semaphore", client.Units(1, units), client.LockTTL(2*time.Second), client.LockWait(time.Second))
		if workload.Failed(c.T, err, client.ErrBusy) {
			return
		}
		grants.Add(1)
		mu.Lock()
		leases[g.Token] = g.Until
		maps.DeleteFunc(leases, func(_ uint64, end time.Time) bool { return !time.Now().Before(end) })
		if len(leases) > units {
			c.T.Errorf("a semaphore of %d units has the holders %v", units, leases)
		}
		mu.Unlock()
		_ = think(ctx, time.Second)
		mu.Lock()
		delete(leases, g.Token)
		mu.Unlock()
		workload.Failed(c.T, cl.Release(ctx, "semaphore", g.Token), client.ErrFenced)
	}
	return feature{activities: []activity{{2 * units, hold}}, check: counted(c, &grants, "units of a semaphore were granted")}
}

// inboxes applies messages that arrive several times. Each must count once.
func inboxes(c *livecluster.Cluster) feature {
	applied := 0
	apply := func(ctx context.Context, cl *client.Client) error {
		_, err := cl.Once(ctx, "shop", strconv.Itoa(applied), time.Hour, client.Txn{Then: []client.Op{client.AddOp("messages", 1)}})
		return err
	}
	receive := func(ctx context.Context, cl *client.Client, random *rand.Rand) {
		if !workload.Failed(c.T, apply(ctx, cl)) && random.IntN(2) == 0 {
			applied++
		}
	}
	return feature{activities: []activity{{1, receive}}, check: func() {
		suite.Eventually(c.T, "the last message is applied", func() error { return apply(c.T.Context(), c.Client) })
		if v, err := c.Client.Get(c.T.Context(), "messages"); string(v.Bytes) != strconv.Itoa(applied+1) {
			c.T.Errorf("%d messages were counted as %q, %v", applied+1, v.Bytes, err)
		}
		c.T.Logf("%d messages of an inbox counted once", applied+1)
	}}
}

// rateLimits asks for more than a limit allows. It must never get that.
func rateLimits(c *livecluster.Cluster) feature {
	rate, began := client.Rate{Units: 2, Per: time.Second, Burst: 5}, time.Now()
	var taken atomic.Int64
	take := func(ctx context.Context, cl *client.Client, _ *rand.Rand) {
		if got, err := cl.Take(ctx, "mails", 1, rate); workload.Failed(c.T, err) || !got.OK {
			return
		}
		if n, most := taken.Add(1), rate.Burst+int64(time.Since(began)*time.Duration(rate.Units)/rate.Per); n > most {
			c.T.Errorf("%d units were taken from a limit that allows %d by now", n, most)
		}
	}
	return feature{activities: []activity{{2, take}}, check: counted(c, &taken, "units were taken from a rate limit")}
}

// watches follows keys that count up. Each event must have the next number of its key, unless the watch was told that events are gone.
func watches(c *livecluster.Cluster) feature {
	const prefix = "watched/"
	var events, restarts atomic.Int64
	count := func(ctx context.Context, cl *client.Client, random *rand.Rand) {
		_, err := cl.Add(ctx, fmt.Sprint(prefix, random.IntN(8)), 1)
		workload.Failed(c.T, err)
	}
	last, from := map[string]int{}, []client.WatchOption{client.WatchPrefix()}
	follow := func(ctx context.Context, cl *client.Client, _ *rand.Rand) {
		for e, err := range cl.Watch(ctx, prefix, from...) {
			if errors.Is(err, client.ErrGone) {
				restarts.Add(1)
				last, from = map[string]int{}, from[:1]
			}
			if workload.Failed(c.T, err, client.ErrGone) {
				return
			}
			n, _ := strconv.Atoi(string(e.Value.Bytes))
			if before, known := last[e.Key]; known && n != before+1 {
				c.T.Errorf("the watch shows %s as %q (%s) after %d", e.Key, e.Value.Bytes, e.Why, before)
			}
			last[e.Key], from = n, append(from[:1], client.WatchFrom(e.Cursor()))
			events.Add(1)
		}
	}
	return feature{activities: []activity{{2, count}, {1, follow}}, healed: func() {
		seen := events.Load()
		suite.Eventually(c.T, "the watch continues", func() error {
			if events.Load() == seen {
				return errors.New("it has no new event")
			}
			return nil
		})
		c.T.Logf("%d events of a watch, which had to begin again %d times", seen, restarts.Load())
	}}
}

// idempotentRequests counts over HTTPS. Each request is repeated at any node until it has an answer, and must count once.
func idempotentRequests(c *livecluster.Cluster) feature {
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: c.Nodes[0].TLS}, Timeout: 2 * time.Second}
	c.T.Cleanup(web.CloseIdleConnections)
	counted, repeats := 0, 0
	count := func(ctx context.Context, _ *client.Client, random *rand.Rand) {
		url := "https://" + c.Nodes[random.IntN(len(c.Nodes))].HTTP + "/-/counters/requests"
		r, _ := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader("{}"))
		r.Header = http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {strconv.Itoa(counted)}}
		answer, err := web.Do(r)
		if err != nil {
			return
		}
		defer answer.Body.Close()
		body, err := io.ReadAll(answer.Body)
		switch status := answer.StatusCode; {
		case err != nil, status == http.StatusConflict, status == http.StatusServiceUnavailable, status == http.StatusGatewayTimeout:
		case !strings.HasPrefix(string(body), fmt.Sprintf(`{"number":%d,`, counted+1)):
			c.T.Errorf("request %d has the answer %d %s", counted+1, status, body)
		case random.IntN(4) == 0: // the answer is lost
			repeats++
		default:
			counted++
		}
	}
	return feature{activities: []activity{{1, count}}, check: func() {
		c.T.Logf("%d requests over HTTP counted once, %d were repeated after their answer", counted, repeats)
		if repeats == 0 {
			c.T.Error("that proves little")
		}
	}}
}

// poppedJobs has Redis clients take jobs out of a list with BLPOP. A job may come twice, but none may be lost.
func poppedJobs(c *livecluster.Cluster) feature {
	j := &redisload.Jobs{Done: map[string]int{}}
	var ending atomic.Bool
	next := 0
	push := func(ctx context.Context, cl *client.Client, _ *rand.Rand) {
		if ending.Load() {
			return
		}
		next++
		if _, _, err := cl.ListAt("jobs").Push(ctx, []string{strconv.Itoa(next)}); !workload.Failed(c.T, err) {
			j.Mu.Lock()
			defer j.Mu.Unlock()
			j.Sent = append(j.Sent, strconv.Itoa(next))
		}
	}
	take := func(ctx context.Context, _ *client.Client, random *rand.Rand) {
		takeJobsAt(j, ctx, c.Nodes[random.IntN(len(c.Nodes))])
	}
	return feature{
		activities: []activity{{1, push}, {3, take}},
		healed: func() {
			ending.Store(true)
			awaitJobs(j, c.T)
		},
		check: func() { c.T.Logf("%d jobs were popped from a list, %d of them twice", len(j.Sent), j.Again()) },
	}
}
