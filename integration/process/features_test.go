package process

// A feature is tested on processes by clients that use it while the nemesis strikes. Each feature has
// a test of its own. TestEverythingAtOnce uses them all on one cluster.

import (
	"bufio"
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// feature is what clients do with one part of the product, and what must hold afterwards.
type feature struct {
	activities []activity
	healed     func() // runs after the faults, while the activities continue; may be nil
	check      func() // runs after the activities have ended; may be nil
}

// activity is what some goroutines do again and again, each with dice of its own.
type activity struct {
	goroutines int
	do         func(ctx context.Context, cl *client.Client, random *rand.Rand)
}

func by(goroutines int, act workload.ClientAct) activity {
	return activity{goroutines, func(_ context.Context, cl *client.Client, random *rand.Rand) { act(cl, random) }}
}

// once is an activity that has a loop of its own. It is not repeated.
func once(run func(context.Context)) activity {
	return activity{1, func(ctx context.Context, _ *client.Client, _ *rand.Rand) {
		run(ctx)
		<-ctx.Done()
	}}
}

// redisStep is what a Redis client does again and again. After an error it gets a new connection.
type redisStep func(context.Context, *bufio.ReadWriter) error

// atEachNode returns the activities of so many Redis clients at each node.
func atEachNode(c *livecluster.Cluster, clients int, step redisStep) (all []activity) {
	for _, node := range c.Nodes {
		all = append(all, activity{clients, func(ctx context.Context, _ *client.Client, _ *rand.Rand) { connectAndRepeat(c, ctx, node, step) }})
	}
	return all
}

func connectAndRepeat(c *livecluster.Cluster, ctx context.Context, node *livecluster.Node, step redisStep) {
	conn, err := node.DialRedis()
	if err != nil {
		_ = suite.Sleep(ctx, 10*time.Millisecond)
		return
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	both := bufio.NewReadWriter(bufio.NewReader(conn), bufio.NewWriter(conn))
	for !c.T.Failed() && conn.SetDeadline(time.Now().Add(suite.Timeout)) == nil && step(ctx, both) == nil && think(ctx, c.Thinking) == nil {
	}
}

// think pauses for a random time, up to longest. It returns an error if ctx has ended.
func think(ctx context.Context, longest time.Duration) error {
	if longest == 0 {
		return ctx.Err()
	}
	return suite.Sleep(ctx, rand.N(longest))
}

// underFewFaults uses features while processes die, stand still and hand over. An everyday test meets two of these faults.
func underFewFaults(c *livecluster.Cluster, features ...feature) {
	c.T.Helper()
	n := newLiveNemesis(c)
	n.few(2)
	n.use(features, nil, client.Config{})
}

// underAllFaults uses features under all faults of processes, and while answers get lost.
func underAllFaults(c *livecluster.Cluster, features ...feature) {
	c.T.Helper()
	n := newLiveNemesis(c)
	if *suite.SoakFlag > 0 {
		n.relief = 3 * time.Second
	}
	n.use(features, nil, client.Config{Dial: behind(n.weather())})
}

// use runs features and workloads while the nemesis strikes. Then it checks what they have left, and that the replicas are the same.
func (n *liveNemesis) use(features []feature, loads map[string]workload.Crowd, cfg client.Config) {
	c := n.cluster
	c.T.Helper()
	began := time.Now()
	stop := n.activate(features, cfg)
	defer stop()
	n.trouble(loads, cfg)
	c.WaitReady()
	for _, f := range features {
		if f.healed != nil && !c.T.Failed() { // a failure ends the activities
			f.healed()
		}
	}
	stop()
	for _, f := range features {
		if f.check != nil {
			f.check()
		}
	}
	n.judge(loads)
	c.T.Logf("in %v: %v", time.Since(began).Round(time.Second), n.tally)
}

// activate starts the activities, which share one client. They continue until stop, which waits for them.
func (n *liveNemesis) activate(features []feature, cfg client.Config) (stop func()) {
	c := n.cluster
	cl, err := c.Dial(cfg)
	if err != nil {
		c.T.Fatal(err)
	}
	ctx, cancel := context.WithCancel(c.T.Context())
	var all sync.WaitGroup
	who := uint64(0)
	for _, f := range features {
		for _, a := range f.activities {
			for range a.goroutines {
				who++
				random := rand.New(rand.NewPCG(n.seed, who))
				all.Go(func() {
					for !c.T.Failed() && think(ctx, c.Thinking) == nil {
						a.do(ctx, cl, random)
					}
				})
			}
		}
	}
	return func() {
		cancel()
		all.Wait()
		cl.Close()
	}
}
