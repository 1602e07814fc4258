package fronts

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

var (
	siegeFlag  = flag.Duration("siege", 0, "let hostile clients go on for `D`")
	attackFlag = flag.String("attack", "", "let hostile clients do only what has `TEXT` in its name")

	siegeMemoryFlag = flag.Int("siege-memory", 512, "give the full cache beside hostile clients `N` MiB at each node")
)

const (
	budget    = 256 * mib // that clients may hold together
	ownMemory = 64 * mib  // of a node with little data
	visits    = 100       // of each good client in a round, with and without hostile ones
)

// TestGoodClientsBesideHostileOnes: hostile clients do at one node all that is known to hurt
// one, at the same time. Good clients at all nodes are served, and read what the others have
// written. The log has their latencies, with and without the hostile ones.
func TestGoodClientsBesideHostileOnes(t *testing.T) {
	if *siegeFlag == 0 && *attackFlag == "" {
		suite.OnlyLong(t, "most of the attacks have tests of their own")
	}
	t.Parallel()
	t.Run("little data", func(t *testing.T) {
		c := startWithHTTP(t, "--client-memory", strconv.Itoa(budget))
		if *siegeFlag > 0 {
			fillFeeds(t, c)
		}
		withstandSiege(t, c, (budget+ownMemory)/4*5) // some memory is charged late
	})
	for _, compress := range []string{"--compress=false", "--compress=true"} {
		t.Run("full cache "+compress, func(t *testing.T) {
			c := startWithHTTP(t, compress, "--maxmemory-policy", "volatile-allstrings-lru", "--memory", strconv.Itoa(*siegeMemoryFlag*mib))
			fillCache(t, c)
			before := countKeys(t, c)
			withstandSiege(t, c, *siegeMemoryFlag*mib)
			after := countKeys(t, c)
			t.Logf("%d of %d keys are left", after, before)
			if after < before/10*9 {
				t.Errorf("want nine tenths: no request stores that much")
			}
		})
	}
}

func startWithHTTP(t *testing.T, flags ...string) *livecluster.Cluster {
	c := livecluster.New(t, 3, flags...)
	for i, addr := range livecluster.FreeAddresses(t, 3) {
		c.Nodes[i].HTTP = addr
		c.Nodes[i].Args = append(c.Nodes[i].Args, "--http", addr)
		c.Nodes[i].Start()
	}
	c.Connect()
	return c
}

// withstandSiege lets the first node take at most so many bytes.
func withstandSiege(t *testing.T, c *livecluster.Cluster, most int) {
	c.Set(bigKey, strings.Repeat("x", mib))
	v := newVisitors(t, c)
	for end := time.Now().Add(*siegeFlag / 10); ; {
		v.await(visits)
		if !time.Now().Before(end) {
			break
		}
	}
	t.Logf("without hostile clients: %v", v.report())
	for end := time.Now().Add(*siegeFlag); ; {
		besiege(c.Nodes[0], v)
		if !time.Now().Before(end) {
			break
		}
	}
	t.Logf("beside hostile clients: %v", v.report())
	v.leave()
	for _, n := range c.Nodes {
		if !n.Running() {
			t.Errorf("%s has ended", n.ID)
		}
	}
	peak := livecluster.PeakMemory(t, c.Nodes[0])
	t.Logf("%s took up to %d MiB; it may take %d", c.Nodes[0].ID, peak/mib, most/mib)
	if peak > most {
		t.Errorf("that is too much")
	}
}

// fillFeeds changes a few keys until the feeds take all their memory, as in a cluster that has run for a while.
func fillFeeds(t *testing.T, c *livecluster.Cluster) {
	var pairs []client.Pair
	for _, key := range names("changed:", 400) {
		pairs = append(pairs, client.Pair{Key: key, Value: make([]byte, 1000)})
	}
	for range 200 {
		if _, err := c.Client.SetMany(t.Context(), pairs); err != nil {
			t.Fatal(err)
		}
	}
}

// fillCache writes more than the cluster holds, even if the values shrink by their quarter of zeros.
func fillCache(t *testing.T, c *livecluster.Cluster) {
	const valueBytes, batch = 1000, 1000
	random := rand.NewChaCha8([32]byte{})
	for written := int64(0); written < c.ClusterMap().Capacity()/2*3; written += valueBytes * batch {
		var pairs []client.Pair
		for _, key := range names(fmt.Sprint(written, ":"), batch) {
			value := make([]byte, valueBytes)
			_, _ = random.Read(value[:valueBytes/4*3]) // it never fails
			pairs = append(pairs, client.Pair{Key: key, Value: value})
		}
		if _, err := c.Client.SetMany(t.Context(), pairs); err != nil {
			t.Fatal(err)
		}
	}
}

func countKeys(t *testing.T, c *livecluster.Cluster) (count int) {
	t.Helper()
	conn := redisconn.Dial(t, c.Nodes[1].RESP)
	suite.Eventually(t, "the keys are counted", func() error {
		answer, err := conn.Do("DBSIZE")
		if err != nil {
			return err
		}
		_, err = fmt.Sscanf(answer, ":%d", &count)
		return err
	})
	return count
}

// besiege carries all attacks out at once, until each visitor has been served a while.
func besiege(n *livecluster.Node, v *visitors) {
	for name, a := range attacks() {
		if strings.Contains(name, *attackFlag) {
			defer a.begin(n)()
		}
	}
	v.await(visits)
}

// visitors are good clients: one by Redis and one by HTTP at each node, and one Go client.
// Each counts up a key of its own, and then reads the key of another one.
type visitors struct {
	t      *testing.T
	all    []*visitor
	ctx    context.Context // ends with leave
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// A visitor's requests are unserved if they were refused, or if nobody knows their outcome: their
// leader may lose its office on a busy machine. Any other failure is an error.
type visitor struct {
	name string
	set  func(key, value string) (unserved bool, err error)
	get  func(key string) (value string, unserved bool, err error)

	count atomic.Int64 // the last number that was acknowledged
	turns atomic.Int64 // with what was unserved

	mu       sync.Mutex
	took     []time.Duration
	unserved int
}

func newVisitors(t *testing.T, c *livecluster.Cluster) *visitors {
	v := &visitors{t: t, all: []*visitor{goVisitor(c.Client)}}
	for _, n := range c.Nodes {
		v.all = append(v.all, redisVisitor(t, n), webVisitor(t, n))
	}
	v.ctx, v.cancel = context.WithCancel(t.Context())
	t.Cleanup(v.leave)
	for i := range v.all {
		v.wg.Go(func() { v.visit(i) })
	}
	return v
}

// leave ends all visits.
func (v *visitors) leave() {
	v.cancel()
	v.wg.Wait()
}

func (v *visitors) visit(i int) {
	me := v.all[i]
	for turn := 1; v.ctx.Err() == nil; turn++ {
		err := me.write()
		if err == nil {
			err = me.read(v.all[(i+turn)%len(v.all)])
		}
		me.turns.Add(1)
		if err != nil {
			v.t.Errorf("%s: %v", me.name, err)
			return
		}
	}
}

func (me *visitor) write() error {
	next := me.count.Load() + 1
	start := time.Now()
	unserved, err := me.set(me.name, strconv.FormatInt(next, 10))
	me.note(start, unserved)
	if err == nil && !unserved {
		me.count.Store(next)
	}
	return err
}

// read reads what another one has written, which must not be older than what that one was
// told before.
func (me *visitor) read(other *visitor) error {
	least := other.count.Load()
	start := time.Now()
	value, unserved, err := me.get(other.name)
	me.note(start, unserved)
	if err != nil || unserved || least == 0 {
		return err
	}
	if n, err := strconv.ParseInt(value, 10, 64); err != nil || n < least {
		return fmt.Errorf("%s holds %q, and %d was acknowledged before", other.name, value, least)
	}
	return nil
}

func (me *visitor) note(start time.Time, unserved bool) {
	me.mu.Lock()
	defer me.mu.Unlock()
	me.took = append(me.took, time.Since(start))
	if unserved {
		me.unserved++
	}
}

// await returns when each visitor has had so many more turns.
func (v *visitors) await(more int) {
	v.t.Helper()
	for _, me := range v.all {
		want := me.turns.Load() + int64(more)
		suite.Eventually(v.t, me.name+" is served", func() error {
			if got := me.turns.Load(); got < want && !v.t.Failed() {
				return fmt.Errorf("%d turns, want %d", got, want)
			}
			return nil
		})
	}
}

// report tells how long requests have taken since the last report.
func (v *visitors) report() string {
	var took []time.Duration
	unserved := 0
	for _, me := range v.all {
		me.mu.Lock()
		took, unserved = append(took, me.took...), unserved+me.unserved
		me.took, me.unserved = nil, 0
		me.mu.Unlock()
	}
	slices.Sort(took)
	at := func(part float64) time.Duration { return took[int(part*float64(len(took)-1))] }
	return fmt.Sprintf("%d requests, %d unserved; median %v, p99 %v, longest %v", len(took), unserved, at(0.5), at(0.99), at(1))
}

func goVisitor(cl *client.Client) *visitor {
	judge := func(err error) (bool, error) {
		if errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrUnknownOutcome) {
			return true, nil
		}
		return false, err
	}
	return &visitor{
		name: "go",
		set: func(key, value string) (bool, error) {
			_, err := cl.Set(context.Background(), key, []byte(value))
			return judge(err)
		},
		get: func(key string) (string, bool, error) {
			got, err := cl.Get(context.Background(), key)
			if errors.Is(err, client.ErrNotFound) {
				err = nil
			}
			unserved, err := judge(err)
			return string(got.Bytes), unserved, err
		},
	}
}

func redisVisitor(t *testing.T, n *livecluster.Node) *visitor {
	conn := redisconn.Dial(t, n.RESP)
	do := func(args ...string) (string, bool, error) {
		answer, err := conn.Do(args...)
		for _, word := range []string{"-CLUSTERDOWN ", "-TRYAGAIN ", "-OOM ", "-UNKNOWN "} {
			if strings.HasPrefix(answer, word) {
				return "", true, err
			}
		}
		if strings.HasPrefix(answer, "-") {
			return "", false, errors.New(answer)
		}
		return answer, false, err
	}
	return &visitor{
		name: "redis at " + n.ID,
		set: func(key, value string) (bool, error) {
			_, unserved, err := do("SET", key, value)
			return unserved, err
		},
		get: func(key string) (string, bool, error) {
			answer, unserved, err := do("GET", key)
			_, value, _ := strings.Cut(strings.TrimSpace(answer), "\r\n")
			return value, unserved, err
		},
	}
}

func webVisitor(t *testing.T, n *livecluster.Node) *visitor {
	caller := &http.Client{Timeout: suite.Timeout, Transport: &http.Transport{}}
	t.Cleanup(caller.CloseIdleConnections)
	do := func(method, key, body string) (string, bool, error) {
		req, err := http.NewRequest(method, "http://"+n.HTTP+"/"+strings.ReplaceAll(key, " ", "%20"), strings.NewReader(body))
		if err != nil {
			return "", false, err
		}
		req.Header.Set("Accept", "application/octet-stream")
		res, err := caller.Do(req)
		if err != nil {
			return "", false, err
		}
		defer res.Body.Close()
		text, err := io.ReadAll(res.Body)
		switch res.StatusCode {
		case http.StatusOK, http.StatusCreated:
			return string(text), false, err
		case http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusInsufficientStorage, http.StatusGatewayTimeout:
			return "", true, err
		case http.StatusNotFound:
			return "", false, err
		}
		return "", false, fmt.Errorf("%s %s", res.Status, text)
	}
	return &visitor{
		name: "web at " + n.ID,
		set: func(key, value string) (bool, error) {
			_, unserved, err := do("PUT", key, value)
			return unserved, err
		},
		get: func(key string) (string, bool, error) { return do("GET", key, "") },
	}
}
