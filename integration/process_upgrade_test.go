package integration

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/testkit/cluster"
	"github.com/ringraft/ringraft/internal/testkit/short"
	"github.com/ringraft/ringraft/op"
)

var beforeFlag = flag.String("before", "HEAD^", "the `COMMIT` whose program a rolling upgrade begins with")

// The commits of the releases, and of a build before them that cannot run beside later ones.
const (
	release100   = "b84eec65"
	release110   = "23447685"
	release120   = "8d108540"
	release121   = "ffa108f8"
	release130   = "e0f8e567"
	release131   = "a3bbd3d4"
	beforeLevels = "15f3881a"
)

// TestRollingUpgradeAndBack brings a cluster from the program of the commit before, and from that of each release, to this one, node
// by node, and back, while all workloads run. Each program starts from what the other one has
// written: log, snapshot and cluster map.
func TestRollingUpgradeAndBack(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for _, commit := range []string{*beforeFlag, release100, release110, release120, release121, release130, release131} {
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			rollAndBack(t, cluster.ProgramAt(t, commit))
		})
	}
}

func rollAndBack(t *testing.T, before string) {
	c := newCluster(t, 3, "--groups", "3")
	for _, node := range c.nodes {
		node.Program = before
		node.start()
	}
	c.connect()
	// That is so after a commit that takes an unreleased level back. Released levels stay: TestClustersOfEarlierReleasesServe needs them.
	if level := c.clusterMap().FeatureLevel; level > op.NewestFeatures {
		t.Skipf("this is no upgrade: the earlier program forms a cluster at feature level %d, and this one knows levels up to %d", level, op.NewestFeatures)
	}
	n := newLiveNemesis(c)
	loads := workloads()
	stop := sync.OnceFunc(n.begin(loads, client.Config{}))
	defer stop()
	journal, dial := newRedisJournal(t, "{journal}"), func(random *rand.Rand) *redisConn {
		conn, err := c.nodes[random.IntN(len(c.nodes))].dialRedis()
		if err != nil {
			return nil
		}
		return &redisConn{conn, bufio.NewReader(conn)}
	}
	stopRedis := journal.begin(1, 4, 40*time.Millisecond, dial)
	defer stopRedis()
	for _, program := range []string{program(t), before} {
		for _, node := range c.nodes {
			n.awaitOperations(200)
			node.renewSnapshot()
			node.stop()
			node.Program = program
			node.start()
			c.waitCaughtUpUnderLoad()
		}
	}
	n.awaitOperations(200)
	stop()
	stopRedis()
	n.judge(loads)
	journal.check(dialRedis(t, c.nodes[0].RESP))
	t.Log(n.tally)
}

// TestUpgradeFromBeforeLevelsStopsAllNodes: a node that is updated alone says what to do. With all nodes updated, nothing is lost.
func TestUpgradeFromBeforeLevelsStopsAllNodes(t *testing.T) {
	t.Parallel()
	onlyLong(t, "TestClustersOfEarlierReleasesServe in server starts on its data")
	old := cluster.ProgramAt(t, beforeLevels)
	c := newCluster(t, 3, "--groups", "3", "--log", "wal")
	for _, node := range c.nodes {
		node.Program = old
		node.start()
	}
	c.connect()
	for i := range 20 {
		c.set(fmt.Sprint("key", i), "old")
	}
	first := c.nodes[0]
	first.stop()
	first.Program = ""
	first.start()
	eventually(t, "the new node says that the versions do not fit", func() error {
		return errors.Join(first.logHas("the versions do not fit"), first.logHas("stop all nodes"))
	})
	for _, node := range c.nodes {
		node.stop()
	}
	for _, node := range c.nodes {
		node.Program = ""
		node.start()
	}
	c.waitReady()
	eventually(t, "the cluster reaches the newest level", func() error {
		if _, err := c.client.Upgrade(t.Context()); c.clusterMap().FeatureLevel != op.NewestFeatures {
			return fmt.Errorf("upgrade: %v", err)
		}
		return nil
	})
	for i := range 20 {
		c.want(fmt.Sprint("key", i), "old")
	}
	c.set("key0", "new")
}

// TestDevServesWhatTheReleaseWrote goes the way of the README's tour in a directory of the release's ringraft dev.
func TestDevServesWhatTheReleaseWrote(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for _, commit := range []string{release100, release110, release120, release121, release130, release131} {
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			continueDevOf(t, cluster.ProgramAt(t, commit))
		})
	}
}

func continueDevOf(t *testing.T, before string) {
	d := startDev(t, before)
	cl := d.connect()
	_, setErr := cl.Set(t.Context(), "greeting", []byte("hello"))
	_, addErr := cl.Add(t.Context(), "visits", 11)
	if err := errors.Join(setErr, addErr, cl.Close()); err != nil {
		t.Fatal(err)
	}
	d.endWith(syscall.SIGINT)

	d.Start(t, patience, program(t))
	d.wantThroughFronts("greeting", "hello")
	cl = d.connect()
	kill(t, d.Pids()[2], syscall.SIGKILL)
	if visits, err := cl.Add(t.Context(), "visits", 1); err != nil || visits != 12 {
		t.Errorf("after the kill: %d visits, %v; want 12", visits, err)
	}
	d.endWith(syscall.SIGINT)
}

// awaitOperations returns once so many more operations have been done.
func (n *liveNemesis) awaitOperations(more int) {
	n.cluster.t.Helper()
	want := n.tally.done() + more
	eventually(n.cluster.t, "clients go on", func() error {
		if done := n.tally.done(); done < want {
			return fmt.Errorf("%d operations are done, want %d", done, want)
		}
		return nil
	})
}

// renewSnapshot returns once the node has another snapshot of group 1 than before.
func (n *liveNode) renewSnapshot() {
	n.t.Helper()
	all := func() []string {
		found, err := filepath.Glob(filepath.Join(n.Data, "groups", "1.*", "snapshots", "*[0-9]"))
		if err != nil {
			n.t.Fatal(err)
		}
		return found
	}
	old := all()
	n.signal(syscall.SIGUSR1)
	eventually(n.t, "there is a new snapshot", func() error {
		if now := all(); len(now) == 0 || slices.Equal(now, old) {
			return fmt.Errorf("there are %q", now)
		}
		return nil
	})
}
