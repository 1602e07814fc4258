package redis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// Round trips between nodes, counted in fake time. Only the network takes time there, so a duration is a count.

const (
	farRoundTrip = 10 * time.Millisecond
	// roundsSlack allows for short timers, such as the wait for a batch to fill. It is less than one way between nodes.
	roundsSlack = 0.4
)

// These calls renew leases every few round trips, whatever clients do. They are not counted: a command that waits for one shows it in its
// round trips.
const (
	callConfirm = 2
	callLease   = 14
)

// callTimed contains another call, whose kind is in the ninth byte from the end.
const callTimed = 60

func kindOfCall(request []byte) int {
	if request[0] == callTimed {
		return int(request[len(request)-9])
	}
	return int(request[0])
}

// farCluster is a cluster whose nodes are farRoundTrip apart.
type farCluster struct {
	*simcluster.Cluster
	fronts *simFronts
	master string

	mu    sync.Mutex
	calls []int // the kind of each call between nodes, see shard/internal/peercall
}

// newFarCluster returns a standalone cluster of three nodes that has not started.
func newFarCluster(t *testing.T, groups int) *farCluster {
	c := spaceOut(simcluster.NewUnformed(t, 3, groups))
	makeStandalone(c.Cluster)
	return c
}

// spaceOut delays and records the calls of a cluster that has not started.
func spaceOut(sim *simcluster.Cluster) *farCluster {
	c := &farCluster{Cluster: sim, fronts: &simFronts{cluster: sim}}
	c.Fabric.SetDelay(farRoundTrip / 2)
	c.Lag.Store(new(func(request []byte) {
		if request[0] == callConfirm || request[0] == callLease {
			return
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.calls = append(c.calls, kindOfCall(request))
	}))
	return c
}

// open starts nodes and fronts, and waits until the master leads all groups.
func (c *farCluster) open() {
	c.Form()
	c.fronts.serve()
	time.Sleep(5 * time.Second)
	gathered := func() bool {
		c.master = c.Leader(0)
		return c.master != "" && !slices.ContainsFunc(c.StatusOf(c.master).Replicas, func(r clusterop.ReplicaStatus) bool { return r.Role != "leader" })
	}
	if !suite.ComesTrue(time.Minute, gathered) {
		c.T.Fatal("the master does not lead all groups")
	}
}

// farSite is a node that clients connect to.
type farSite struct {
	name, node string
	hops       int // round trips from there to the master
}

func (c *farCluster) sites() []farSite {
	return []farSite{{"the master", c.master, 0}, {"a follower", c.Without(c.master)[0], 1}}
}

// pipeline sends commands, which are separated by " ; ", in one write. None may fail.
func (c *farCluster) pipeline(conn *redisconn.Conn, commands string) []redis.Reply {
	c.T.Helper()
	replies := c.exchange(conn, commands)
	for i, reply := range replies {
		if reply.Text[0] == '-' || reply.Text == "*-1\r\n" {
			c.T.Errorf("reply %d to %.80q is %q", i, commands, reply.Text)
		}
	}
	return replies
}

// exchange is pipeline for commands that may fail.
func (c *farCluster) exchange(conn *redisconn.Conn, commands string) []redis.Reply {
	c.T.Helper()
	results, err := conn.Exchange([]redisconn.Step{{Form: redisconn.SentAlone, Commands: splitCommands(c.T, commands)}})
	if err != nil {
		c.T.Error(err)
		return nil
	}
	return results[0].Items
}

func splitCommands(t *testing.T, commands string) (requests [][]string) {
	for line := range strings.SplitSeq(commands, " ; ") {
		requests = append(requests, redisconn.SplitLine(t, line))
	}
	return requests
}

// spreadKeys has a key of each of four groups.
const spreadKeys = "a b c d"

// rest lets earlier work end, while reads keep the node's leases alive.
func (c *farCluster) rest(conn *redisconn.Conn) {
	for range 2 {
		c.pipeline(conn, "MGET "+spreadKeys)
		time.Sleep(3 * farRoundTrip)
	}
}

// farCost is what an action has cost.
type farCost struct {
	rounds  float64
	commits int   // entries in the logs of all groups
	calls   []int // as in farCluster
}

func (c farCost) String() string {
	return fmt.Sprintf("%.1f round trips, %d commits, calls of the kinds %.60s", c.rounds, c.commits, fmt.Sprint(c.calls))
}

// measure also counts the commits and calls that the action leaves in flight.
func (c *farCluster) measure(action func()) farCost {
	before := c.commits()
	c.takeCalls()
	start := time.Now()
	action()
	rounds := float64(time.Since(start)) / float64(farRoundTrip)
	time.Sleep(3 * farRoundTrip / 2)
	return farCost{rounds, c.commits() - before, c.takeCalls()}
}

func (c *farCluster) commits() (sum int) {
	for _, replica := range c.StatusOf(c.master).Replicas {
		sum += int(replica.Commit)
	}
	return sum
}

func (c *farCluster) takeCalls() []int {
	c.mu.Lock()
	defer c.mu.Unlock()
	calls := c.calls
	c.calls = nil
	const callTouch, callSamples = 4, 58 // these report many reads at once, and no command waits for them
	return slices.DeleteFunc(calls, func(kind int) bool { return kind == callTouch || kind == callSamples })
}

// roundsCase is something that clients do, and the round trips that it may take at the master.
type roundsCase struct {
	name    string
	rounds  int
	prepare string   // a pipeline that does not count
	waiter  string   // a command with which another client blocks. The time until its reply counts
	behind  string   // the same as prepare, but without a pause after it
	steps   []string // pipelines, each sent when the one before is answered
}

func fiftyTimes(commands string) []string {
	return []string{strings.Join(slices.Repeat([]string{commands}, 50), " ; ")}
}

const (
	countScript = `EVAL "return redis.call('INCR', KEYS[1])" 1 c`
	mixOfAll    = "SET a 1 ; GET b ; MULTI ; INCR b ; MGET a c ; EXEC ; PING ; " + countScript + " ; PUBLISH news x ; SELECT 1 ; MSET a 1 b 2 ; SELECT 0 ; " +
		"RPUSH jobs x ; BLPOP jobs 1 ; CLIENT SETNAME me ; DEL a d"
)

var oneGroupRounds = []roundsCase{
	{name: "SET", rounds: 1, steps: []string{"SET a 1"}},
	{name: "pipelined SET", rounds: 1, steps: fiftyTimes("SET a 1")},
	{name: "pipelined transactions", rounds: 1, steps: fiftyTimes("MULTI ; INCR a ; INCR b ; EXEC")},
	{name: "pipelined scripts", rounds: 1, steps: fiftyTimes(countScript)},
	{name: "pipelined SET and PUBLISH", rounds: 1, steps: fiftyTimes("SET a 1 ; PUBLISH news x")},
	{name: "pipelined SET and MGET", rounds: 1, steps: fiftyTimes("SET a 1 ; MGET a b")},
	{name: "a write that confirms a pop", rounds: 2, prepare: "LPUSH jobs x", behind: "BRPOP jobs 1", steps: []string{"SET a 1"}},
	{name: "a pipeline of all classes", rounds: 1, prepare: "DEL d", steps: []string{mixOfAll + " ; " + mixOfAll}},
	{name: "PUBLISH", steps: []string{"PUBLISH news x"}},
	{name: "pipelined PUBLISH", steps: fiftyTimes("PUBLISH news x")},
	{name: "INFO", steps: []string{"INFO"}},
	{name: "DBSIZE", steps: []string{"DBSIZE"}},
	{name: "SCAN", steps: []string{"SCAN 0"}},
	{name: "WATCH of a key that exists", rounds: 1, prepare: "SET a 1", steps: []string{"WATCH a", "GET a", "MULTI ; SET a 2 ; EXEC"}},
	{name: "WATCH of a new key", rounds: 1, prepare: "DEL a", steps: []string{"WATCH a", "GET a", "MULTI ; SET a 2 ; EXEC"}},
	{name: "a blocking pop", rounds: 1, prepare: "LPUSH jobs x", steps: []string{"BRPOP jobs 1"}},
	{name: "a blocking pop behind another", rounds: 1, prepare: "LPUSH jobs x y", behind: "BRPOP jobs 1", steps: []string{"BRPOP jobs 1"}},
	{name: "a push to a waiter", rounds: 1, waiter: "BRPOP awaited 5", steps: []string{"LPUSH awaited x"}},
}

var severalGroupsRounds = []roundsCase{
	{name: "a transaction", rounds: 2, steps: []string{"MULTI ; INCR a ; INCR b ; INCR c ; INCR d ; EXEC"}},
	{name: "a transaction behind another", rounds: 2, behind: "MSET a 1 b 1 c 1 d 1", steps: []string{"MULTI ; INCR a ; INCR b ; EXEC"}},
	{name: "pipelined SET", rounds: 2, steps: fiftyTimes("SET a 1 ; SET b 1 ; SET c 1")},
	{name: "pipelined transactions", rounds: 2, steps: fiftyTimes("MULTI ; INCR a ; INCR b ; EXEC")},
	{name: "a pipeline of all classes", rounds: 2, prepare: "DEL d", steps: []string{mixOfAll + " ; " + mixOfAll}},
	{name: "a transaction that only reads", steps: []string{"MULTI ; GET a ; GET b ; GET c ; GET d ; EXEC"}},
	{name: "a pipeline that only reads", steps: fiftyTimes("GET a ; MGET b c ; EXISTS d")},
	{name: "INFO", steps: []string{"INFO"}},
	{name: "DBSIZE", steps: []string{"DBSIZE"}},
	{name: "SCAN", rounds: 1, steps: []string{"SCAN 0"}},
}

// TestSimRoundTrips bounds the round trips of the usual ways to use Redis. A follower may take one more than the master.
func TestSimRoundTrips(t *testing.T) {
	t.Parallel()
	for groups, cases := range map[int][]roundsCase{1: oneGroupRounds, 4: severalGroupsRounds} {
		t.Run(fmt.Sprint("groups ", groups), func(t *testing.T) {
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := newFarCluster(t, groups)
				c.open()
				for _, site := range c.sites() {
					for _, test := range cases {
						test.check(c, site)
					}
				}
			})
		})
	}
}

// check judges the median of several tries, since the first one may open a session, and another may meet periodic work.
func (r roundsCase) check(c *farCluster, site farSite) {
	conn := c.fronts.dial(site.node)
	defer conn.Socket.Close()
	waiter := c.fronts.dial(site.node)
	defer waiter.Socket.Close()
	costs := make([]farCost, 7)
	for i := range costs {
		costs[i] = r.try(c, conn, waiter)
	}
	slices.SortFunc(costs, func(a, b farCost) int { return cmp.Compare(a.rounds, b.rounds) })
	got := costs[len(costs)/2]
	want := r.rounds + site.hops
	switch {
	case got.rounds > float64(want)+roundsSlack:
		c.T.Errorf("%s at %s: %v; want %d round trips", r.name, site.name, got, want)
	case got.rounds < 1 && r.name == "SET":
		c.T.Errorf("SET at %s: %v; the network has no delay", site.name, got)
	default:
		c.T.Logf("%s at %s: %v", r.name, site.name, got)
	}
}

func (r roundsCase) try(c *farCluster, conn, waiter *redisconn.Conn) farCost {
	if r.prepare != "" {
		c.pipeline(conn, r.prepare)
	}
	var served sync.WaitGroup
	if r.waiter != "" {
		served.Go(func() { c.pipeline(waiter, r.waiter) })
		c.rest(conn) // the node confirms the last delivery within 80 ms, in a commit of its own
	}
	c.rest(conn)
	if r.behind != "" {
		c.pipeline(conn, r.behind)
	}
	return c.measure(func() {
		for _, step := range r.steps {
			c.pipeline(conn, step)
		}
		served.Wait()
	})
}

func TestSimSortsOfShortPagedListsShareACommit(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		const sorts = 20
		c := newFarCluster(t, 1)
		c.open()
		conn := c.fronts.dial(c.sites()[0].node)
		defer conn.Socket.Close()
		c.pipeline(conn, "RPUSH paged"+strings.Repeat(" "+strings.Repeat("v", 500), 20))
		c.rest(conn)
		cost := c.measure(func() { c.pipeline(conn, "INCR n"+strings.Repeat(" ; SORT paged ALPHA LIMIT 0 1 STORE first", sorts)) })
		if cost.commits > sorts/4 {
			t.Errorf("%d SORTs take %v", sorts, cost)
		}
	})
}
