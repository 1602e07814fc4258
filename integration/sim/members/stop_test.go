package members

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/placement"
)

// The limits of the flag's default, and of the chart.
const (
	defaultStopWait = 10 * time.Second
	chartStopWait   = 24 * time.Hour
)

// stopOutcome says how a node's wait to stop has ended.
type stopOutcome struct {
	waited time.Duration
	err    error
}

// tellToStop lets nodes wait for their turns, all at once. The function returns when all waits have ended.
func tellToStop(c *simcluster.Cluster, limit time.Duration, ids ...string) (outcomes func() []stopOutcome) {
	all := make([]stopOutcome, len(ids))
	start := time.Now()
	var waits sync.WaitGroup
	c.T.Cleanup(waits.Wait)
	for i, id := range ids {
		node := c.Nodes[id].Node
		waits.Go(func() {
			all[i].err = node.Shutdown().AwaitTurn(c.T.Context(), limit)
			all[i].waited = time.Since(start)
		})
	}
	return func() []stopOutcome {
		waits.Wait()
		return all
	}
}

func TestSimANeededNodeWaitsUntilItMayStopOrItsLimit(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		awaitAllWell(c)
		c.Halt("n2")
		time.Sleep(3 * time.Second)
		got := tellToStop(c, defaultStopWait, "n3")()[0]
		if got.err == nil || !strings.Contains(got.err.Error(), "since n2 is stopping or down") || got.waited != defaultStopWait {
			t.Fatalf("got %v after %v, want the reason after the limit", got.err, got.waited)
		}

		outcomes := tellToStop(c, chartStopWait, "n3")
		time.Sleep(20 * time.Second)
		c.Halt("n1") // a short fault is no shutdown
		time.Sleep(5 * time.Second)
		c.Restart("n1")
		time.Sleep(20 * time.Second)
		c.Restart("n2")
		got = outcomes()[0]
		if got.err != nil || got.waited < 45*time.Second || got.waited > time.Minute {
			t.Errorf("got %v after %v, want a turn soon after n2 is back", got.err, got.waited)
		}
	})
}

func TestSimTheLastNodesOfAShutdownStopTogether(t *testing.T) {
	for limit, patience := range map[time.Duration]time.Duration{defaultStopWait: 2 * time.Second, chartStopWait: 15 * time.Second} {
		t.Run(limit.String(), func(t *testing.T) {
			simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
				awaitAllWell(c)
				c.Halt("n2")
				first := tellToStop(c, limit, "n1")
				const later = 130 * time.Millisecond
				time.Sleep(later)
				n3 := tellToStop(c, limit, "n3")()[0]
				n1 := first()[0]
				apart := (n3.waited + later - n1.waited).Abs()
				if n1.err != nil || n3.err != nil || n1.waited < patience || n1.waited > patience+2*time.Second || apart > 50*time.Millisecond {
					t.Errorf("with a limit of %v: %+v and %+v, %v apart; want both after about %v", limit, n1, n3, apart, patience)
				}
			})
		})
	}
}

func TestSimALostMajorityHoldsNoNode(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		c.Join("n4")
		c.Join("n5")
		time.Sleep(30 * time.Second)
		awaitAllWell(c)
		told, running := nodesWithoutACommonGroup(t, c.ClusterMap())
		for id := range c.Nodes {
			if id != told && id != running {
				c.Halt(id)
			}
		}
		got := tellToStop(c, defaultStopWait, told)()[0]
		if got.err != nil || got.waited > defaultStopWait/2 {
			t.Errorf("%s: got %v after %v, want a short wait although %s keeps running", told, got.err, got.waited, running)
		}
	})
}

func nodesWithoutACommonGroup(t *testing.T, m placement.Map) (a, b string) {
	for _, a := range m.Voters() {
		hasReplica := func(group uint64) bool { return slices.Contains(m.Replicas(a), group) }
		for _, b := range m.Voters() {
			if a != b && !slices.ContainsFunc(m.Replicas(b), hasReplica) {
				return a, b
			}
		}
	}
	t.Fatalf("all nodes share groups: %+v", m.Groups)
	return "", ""
}
