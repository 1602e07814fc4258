package eventlease

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/server/resp/internal/peers"
)

var nodeNames = []string{"a", "b", "c"}

// cluster connects three leases. Each message takes up to 20 ms, so they overtake each other.
type cluster struct {
	t     *testing.T
	cut   atomic.Bool
	calls atomic.Int64

	mu     sync.Mutex
	random *rand.Rand
	leases map[string]*Lease
}

func inCluster(t *testing.T, seed uint64, run func(t *testing.T, c *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, random: rand.New(rand.NewPCG(seed, 0)), leases: map[string]*Lease{}}
		for _, name := range nodeNames {
			c.start(name)
		}
		time.Sleep(time.Minute)
		run(t, c)
	})
}

func (c *cluster) start(name string) {
	others := peers.New(network{c, name})
	c.t.Cleanup(others.Close)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leases[name] = New(others)
}

func (c *cluster) at(name string) *Lease {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.leases[name]
}

func (c *cluster) sleepUpTo(limit time.Duration) {
	c.mu.Lock()
	pause := time.Duration(c.random.Int64N(int64(limit)))
	c.mu.Unlock()
	time.Sleep(pause)
}

// useFor returns whether the lease is held in the end.
func (c *cluster) useFor(name string, d time.Duration) (held bool) {
	for range d / time.Millisecond {
		time.Sleep(time.Millisecond)
		held = c.at(name).Use()
	}
	return held
}

func (c *cluster) listen(name string) (stop func()) {
	return c.at(name).Listen(c.t.Context(), true, func() {})
}

type network struct {
	*cluster
	self string
}

func (n network) Others() []string {
	return slices.DeleteFunc(slices.Clone(nodeNames), func(name string) bool { return name == n.self })
}

func (network) Reachable(string) bool    { return true }
func (network) Connection(string) uint64 { return 0 }

func (n network) Tell(ctx context.Context, node string, message []byte) ([]byte, error) {
	n.calls.Add(1)
	if n.cut.Load() || len(message) == 0 {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	n.sleepUpTo(20 * time.Millisecond)
	defer n.sleepUpTo(20 * time.Millisecond)
	return n.at(node).Handle(message[1:])
}

func TestNoWriteLacksItsEventsWhileSomebodyListens(t *testing.T) {
	for seed := range uint64(5) {
		inCluster(t, seed, func(t *testing.T, c *cluster) {
			var listening, finished atomic.Bool
			var withoutEvents atomic.Int64
			var writers sync.WaitGroup
			for _, name := range nodeNames {
				writers.Go(func() {
					for !finished.Load() {
						held := c.at(name).BeginWrite()
						c.sleepUpTo(40 * time.Millisecond)
						if !held {
							continue
						}
						if listening.Load() {
							t.Errorf("seed %d: %s has written without events", seed, name)
						}
						withoutEvents.Add(1)
						c.at(name).EndWrite()
					}
				})
			}
			for round := range 60 {
				c.sleepUpTo(2 * refusalPause)
				stop := c.listen(nodeNames[round%len(nodeNames)])
				listening.Store(true)
				c.sleepUpTo(2 * refusalPause)
				listening.Store(false)
				stop()
			}
			finished.Store(true)
			writers.Wait()
			if withoutEvents.Load() < 1000 {
				t.Errorf("seed %d: only %d writes had the lease", seed, withoutEvents.Load())
			}
		})
	}
}

func TestAListenerOutwaitsALeaseThatItCannotRevoke(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		inCluster(t, 1, func(t *testing.T, c *cluster) {
			held := c.useFor("a", term/10)
			if !held {
				t.Fatal("no lease")
			}
			c.cut.Store(true)
			if restarts {
				c.start("b")
			}
			c.listen("b")
			for range 3000 {
				held = c.useFor("a", time.Millisecond)
				if held {
					t.Fatalf("restart %v: the lease is held beside a listener", restarts)
				}
			}
		})
	}
}

func TestAClusterWithoutEventsMakesNoCalls(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.at("a").Listen(t.Context(), false, func() { t.Error("it has settled") })
		time.Sleep(time.Minute)
		if c.calls.Load() != 0 {
			t.Errorf("%d calls", c.calls.Load())
		}
	})
}
