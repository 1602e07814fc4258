package consensus

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// freshCounters are counted up by some callers, and read by others at all nodes. No answer may be lower
// than what any finished call has shown before.
type freshCounters struct {
	c     *simcluster.Cluster
	shown [16]atomic.Int64
	reads atomic.Int64
	wrong atomic.Int64
}

func (w *freshCounters) key(i int) []byte { return fmt.Appendf(nil, "counter-%d", i) }

// saw notes what a finished call has shown.
func (w *freshCounters) saw(i int, value int64) {
	for old := w.shown[i].Load(); value > old && !w.shown[i].CompareAndSwap(old, value); old = w.shown[i].Load() {
	}
}

func (w *freshCounters) count(random *rand.Rand) {
	i := random.IntN(len(w.shown))
	if res, err := w.c.Try(op.Add{Key: w.key(i), Delta: 1}, op.Local); err == nil {
		w.saw(i, res.Number)
	}
}

func (w *freshCounters) read(random *rand.Rand) {
	i := random.IntN(len(w.shown))
	least := w.shown[i].Load()
	id := w.c.Init[random.IntN(len(w.c.Init))].ID
	res := w.c.At(id, op.Get{Key: w.key(i)}, op.Fresh)
	if res.Err != nil {
		return
	}
	w.reads.Add(1)
	value, _ := strconv.ParseInt(string(res.Value), 10, 64)
	if value < least {
		w.wrong.Add(1)
		w.c.T.Errorf("%s shows %d at index %d, after %d was shown", id, value, res.Index, least)
	}
	w.saw(i, value)
}

// freshTroubles are what can make a fresh read old. Each function makes trouble once, and returns when
// it is over.
func freshTroubles() map[string]func(c *simcluster.Cluster, random *rand.Rand) {
	down := ""
	return map[string]func(c *simcluster.Cluster, random *rand.Rand){
		"nodes die and are cut off": func(c *simcluster.Cluster, random *rand.Rand) {
			down = c.NextFault(random, down)
			time.Sleep(time.Duration(random.IntN(1500)) * time.Millisecond)
		},
		"a follower hears nothing": func(c *simcluster.Cluster, random *rand.Rand) {
			leader := c.Leader(1)
			c.Fabric.CutOneWay(leader, c.Without(leader)[random.IntN(2)])
			time.Sleep(time.Duration(random.IntN(150)) * time.Millisecond)
		},
		"a new leader does not reach a follower": func(c *simcluster.Cluster, random *rand.Rand) {
			others := c.Without(c.Leader(1))
			next := random.IntN(2)
			c.Fabric.Cut(others[0], others[1])
			c.At(others[next], clusterop.Transfer{Group: 1, To: others[next]}, op.Local)
			time.Sleep(time.Duration(random.IntN(150)) * time.Millisecond)
		},
	}
}

func TestSimFreshReadsAreNeverOld(t *testing.T) {
	short.Skip(t)
	for name := range freshTroubles() {
		for seed := range suite.OrLong(1, 2) {
			t.Run(fmt.Sprintf("%s, seed %d", name, seed), func(t *testing.T) {
				simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) { countAndRead(t, c, uint64(seed), freshTroubles()[name]) })
			})
		}
	}
}

func countAndRead(t *testing.T, c *simcluster.Cluster, seed uint64, trouble func(*simcluster.Cluster, *rand.Rand)) {
	w := &freshCounters{c: c}
	var wg sync.WaitGroup
	end := time.Now().Add(time.Duration(suite.Often(3)) * time.Second)
	for who := range 24 {
		random := rand.New(rand.NewPCG(seed, uint64(who)))
		step := w.read
		if who < 12 {
			step = w.count
		}
		wg.Go(func() {
			for time.Now().Before(end) && w.wrong.Load() < 3 {
				step(random)
				time.Sleep(time.Duration(random.IntN(8000)) * time.Microsecond)
			}
		})
	}
	random := rand.New(rand.NewPCG(seed, 99))
	for time.Now().Before(end) && w.wrong.Load() < 3 {
		trouble(c, random)
		c.Fabric.HealAll()
		time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond)
	}
	wg.Wait()
	t.Logf("%d reads", w.reads.Load())
}

// TestSimReplicasWithLeasesAskNobody: a follower that is read from often answers even right after it was
// cut off. It stops when its lease ends. Writes wait for it until then, and no longer. If leases are turned off,
// they never wait.
func TestSimReplicasWithLeasesAskNobody(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		key := []byte("k")
		c.Do(op.Set{Key: key, Value: []byte("1")}, op.Local)
		leader := c.Leader(1)
		follower := c.Without(leader)[0]
		read := func() op.Result { return c.At(follower, op.Get{Key: key}, op.Fresh) }
		readOften := func(want string) {
			for range 50 {
				if res := read(); string(res.Value) != want {
					t.Fatalf("%s shows %q: %v", follower, res.Value, res.Err)
				}
				time.Sleep(10 * time.Millisecond)
			}
		}
		readOften("1")
		c.Fabric.Isolate(follower)
		start := time.Now()
		if res := read(); string(res.Value) != "1" || time.Since(start) > 0 {
			t.Errorf("%s shows %q after %v, want 1 at once: %v", follower, res.Value, time.Since(start), res.Err)
		}
		if res := c.At(leader, op.Set{Key: key, Value: []byte("2")}, op.Local); res.Err != nil {
			t.Fatal(res.Err)
		}
		if took := time.Since(start); took < 40*time.Millisecond || took > 105*time.Millisecond {
			t.Errorf("a write took %v beside a holder that is cut off", took)
		}
		if res := read(); res.Err == nil {
			t.Errorf("%s shows %q although it cannot know the latest value", follower, res.Value)
		}
		start = time.Now()
		if res := c.At(leader, op.Set{Key: key, Value: []byte("3")}, op.Local); res.Err != nil || time.Since(start) > 10*time.Millisecond {
			t.Errorf("the next write took %v: %v", time.Since(start), res.Err)
		}
		c.Fabric.HealAll()
		c.Do(clusterop.SetConfig{Name: "read-leases", Value: "off"}, op.Local)
		time.Sleep(time.Second)
		readOften("3")
		c.Fabric.Isolate(follower)
		start = time.Now()
		if res := c.At(leader, op.Set{Key: key, Value: []byte("4")}, op.Local); res.Err != nil || time.Since(start) > 10*time.Millisecond {
			t.Errorf("a write without leases took %v: %v", time.Since(start), res.Err)
		}
	})
}

// TestSimASlowHolderDelaysWritesOnce: a follower whose disk is slow returns its lease. It gets another one when
// it has kept up for a while.
func TestSimASlowHolderDelaysWritesOnce(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		key, value := []byte("k"), 0
		leader := c.Leader(1)
		slow := c.Without(leader)[0]
		write := func() time.Duration {
			value++
			start := time.Now()
			if res := c.At(leader, op.Set{Key: key, Value: strconv.AppendInt(nil, int64(value), 10)}, op.Local); res.Err != nil {
				t.Fatal(res.Err)
			}
			return time.Since(start)
		}
		read := func() time.Duration {
			start := time.Now()
			if res := c.At(slow, op.Get{Key: key}, op.Fresh); string(res.Value) != strconv.Itoa(value) {
				t.Fatalf("%s shows %q after %d was written: %v", slow, res.Value, value, res.Err)
			}
			return time.Since(start)
		}
		readOften := func() {
			for range 50 {
				read()
				time.Sleep(10 * time.Millisecond)
			}
		}
		write()
		readOften()
		disk := func(string) error { time.Sleep(300 * time.Millisecond); return nil }
		c.Nodes[slow].Fault.Store(&disk)
		var waits []time.Duration
		for range 100 {
			if took := write(); took > 5*time.Millisecond {
				waits = append(waits, took)
			}
			read()
			time.Sleep(10 * time.Millisecond)
		}
		if len(waits) != 1 || waits[0] > 20*time.Millisecond {
			t.Errorf("100 writes beside a slow holder: these took long: %v; want one of about 10 ms", waits)
		}
		c.Nodes[slow].Fault.Store(nil)
		time.Sleep(5 * time.Second)
		readOften()
		c.Fabric.Isolate(slow)
		if took := read(); took > 0 {
			t.Errorf("%s has no lease again", slow)
		}
	})
}

// TestSimADeadNodeEndsItsLeases: writes do not wait for the leases of a node whose process has ended,
// whether it has led or followed. Meanwhile others read, so that the next leader gives leases at once.
func TestSimADeadNodeEndsItsLeases(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		key := []byte("k")
		over := make(chan struct{})
		var readers sync.WaitGroup
		defer readers.Wait()
		defer close(over)
		for _, m := range c.Init {
			readers.Go(func() {
				for {
					select {
					case <-over:
						return
					case <-time.After(3 * time.Millisecond):
						c.At(m.ID, op.Get{Key: key}, op.Fresh)
					}
				}
			})
		}
		for i := range 6 {
			time.Sleep(300 * time.Millisecond) // all replicas get leases
			dead := c.Leader(1)
			if i%2 == 0 {
				dead = c.Without(dead)[0]
			}
			c.Halt(dead)
			start := time.Now()
			for {
				if _, err := c.Try(op.Set{Key: key, Value: fmt.Append(nil, i)}, op.Local); err == nil {
					break
				}
				time.Sleep(time.Millisecond)
			}
			if took := time.Since(start); took > 30*time.Millisecond {
				t.Errorf("round %d: the next write was done after %v", i, took)
			}
			c.Restart(dead)
			time.Sleep(5 * time.Second)
		}
	})
}

// TestSimLeasesAreRenewedTogether: a node that is read from in many groups asks each other node for
// all of them at once.
func TestSimLeasesAreRenewedTogether(t *testing.T) {
	const groups = 24
	simcluster.Run(t, groups, func(t *testing.T, c *simcluster.Cluster) {
		node, m, waited := c.Nodes["n1"], c.ClusterMap(), 0
		readAll := func() {
			for _, g := range m.Groups {
				start := time.Now()
				if res := c.At(node.ID, op.Get{Key: workload.KeyOf(m, g.ID)}, op.Fresh); res.Err != nil && !res.Err.Is(op.ErrNotFound) {
					t.Fatal(res.Err)
				}
				if time.Since(start) > 0 {
					waited++
				}
			}
			time.Sleep(10 * time.Millisecond)
		}
		for range 50 {
			readAll()
		}
		node.Calls.Store(0)
		waited = 0
		for range 100 {
			readAll()
		}
		if calls := node.Calls.Load(); calls > 4*groups { // one by one it would be 20 for each
			t.Errorf("in a second of reads, %s has called others %d times for %d groups", node.ID, calls, groups)
		}
		if waited > 0 {
			t.Errorf("%d reads had to wait", waited)
		}
	})
}
