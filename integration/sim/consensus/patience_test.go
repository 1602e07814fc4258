package consensus

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/shard"
)

// slowSyncs lets each sync take between 80 and 100 % of a time. A write to a stable store has two.
func slowSyncs(c *simcluster.Cluster, sync time.Duration) {
	slow := func(what string) error {
		took := sync - rand.N(sync/5+1)
		if strings.HasPrefix(what, "stable") {
			took *= 2
		}
		time.Sleep(took)
		return nil
	}
	for _, n := range c.Nodes {
		n.Fault.Store(&slow)
	}
}

// keepWriting runs writers at a node. Their writes may fail.
func keepWriting(c *simcluster.Cluster, id string, writers int) (stop func()) {
	ctx, cancel := context.WithCancel(c.T.Context())
	client := c.From(id)
	var all sync.WaitGroup
	for i := range writers {
		all.Go(func() {
			for tasks.Pause(ctx, 50*time.Millisecond) {
				_, _ = client.Set(ctx, fmt.Sprint("load ", i), []byte("v"))
			}
		})
	}
	return func() {
		cancel()
		all.Wait()
	}
}

func TestSimAClusterThatCanCommitCanElect(t *testing.T) {
	for _, sync := range []time.Duration{150 * time.Millisecond, 300 * time.Millisecond, time.Second} {
		for _, nodes := range []int{3, 5} {
			for _, writers := range []int{0, 8} {
				for _, fault := range []string{"dead", "silent"} {
					t.Run(fmt.Sprintf("%v, %d nodes, %d writers, %s", sync, nodes, writers, fault), func(t *testing.T) {
						t.Parallel()
						simcluster.InFakeTime(t, func(t *testing.T) {
							failOverOnSlowDisks(newFullyReplicated(t, nodes), sync, writers, fault)
						})
					})
				}
			}
		}
	}
}

// Two candidates can split the votes of a term, but that is rare.
func TestSimAVoterStartsNoElectionWhileOthersStoreTheirVotes(t *testing.T) {
	t.Parallel()
	const failovers, most = 10, 15
	var elections uint64
	for range failovers {
		simcluster.InFakeTime(t, func(t *testing.T) {
			elections += failOverOnSlowDisks(newFullyReplicated(t, 5), time.Second, 8, "silent")
		})
	}
	if elections > most {
		t.Errorf("%d failovers took %d elections, want at most %d", failovers, elections, most)
	}
}

func newFullyReplicated(t *testing.T, nodes int) *simcluster.Cluster {
	c := simcluster.NewUnformed(t, nodes, 1)
	c.Tune = func(cfg *shard.Config) { cfg.Replicas = nodes }
	c.Form()
	time.Sleep(5 * time.Second) // leaders are the preferred ones
	return c
}

func failOverOnSlowDisks(c *simcluster.Cluster, sync time.Duration, writers int, fault string) (elections uint64) {
	old := c.Leader(1)
	survivor := c.Without(old)[0]
	terms := c.Terms(survivor)
	slowSyncs(c, sync)
	defer slowSyncs(c, 0)
	defer keepWriting(c, survivor, writers)()
	time.Sleep(3*time.Second + rand.N(time.Second))
	if now := c.Terms(survivor); !maps.Equal(now, terms) {
		c.T.Errorf("slow disks alone have changed the terms from %v to %v", terms, now)
	}
	if fault == "dead" {
		defer c.Die(old)()
	} else {
		c.Fabric.Isolate(old)
	}
	began := time.Now()
	limit := 3*time.Second + 27*sync
	for {
		_, err := c.From(survivor).Set(c.T.Context(), "key", []byte("v"))
		if time.Since(began) > limit {
			c.T.Fatalf("no write within %v: %v; the terms went from %v to %v", limit, err, terms, c.Terms(survivor))
		}
		if err == nil {
			elections = c.Terms(survivor)[1] - terms[1]
			c.T.Logf("the first write after %v and %d elections", time.Since(began), elections)
			return elections
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// replacedAfter silences the leader of group 1 for a while, and reports whether that causes an election.
func replacedAfter(c *simcluster.Cluster, silence time.Duration) bool {
	leader := c.Leader(1)
	term := c.Terms(leader)[1]
	c.Fabric.Isolate(leader)
	time.Sleep(silence)
	c.Fabric.HealAll()
	time.Sleep(8 * time.Second)
	return c.Terms(leader)[1] != term
}

func wantInstantFailover(c *simcluster.Cluster) {
	c.T.Helper()
	leader := c.Leader(1)
	buried := c.Die(leader)
	if gap := gapOf(c, 1, time.Minute); gap > atOnce+leaseEnd {
		c.T.Errorf("a dead leader is replaced after %v", gap)
	}
	buried()
	c.Restart(leader)
}

func TestSimFalseAlarmsMakeAClusterPatientForAWhile(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		const stall = 800 * time.Millisecond
		c := newSettledCluster(t, 3, 1, 3)
		for i := range 20 {
			if got, want := replacedAfter(c, stall), i < 2; got != want {
				t.Errorf("stall %d causes an election: %v, want %v", i+1, got, want)
			}
		}
		if !replacedAfter(c, 5*time.Second) {
			t.Error("an outage causes no election")
		}
		wantInstantFailover(c)
		time.Sleep(2 * time.Minute)
		if !replacedAfter(c, stall) {
			t.Error("the cluster stays patient")
		}
	})
}

func TestSimDownAfterSetsThePatience(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 3, 1)
		c.Tune = func(cfg *shard.Config) { cfg.DownAfter = 10 * time.Second }
		c.Form()
		time.Sleep(10 * time.Second)
		if replacedAfter(c, 8*time.Second) {
			t.Error("a shorter silence causes an election")
		}
		if !replacedAfter(c, 11*time.Second) {
			t.Error("a longer silence causes no election")
		}
		wantInstantFailover(c)
	})
}
