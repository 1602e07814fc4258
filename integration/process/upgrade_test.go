package process

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/redisload"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/rule"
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
	release140   = "3d586fab"
	release150   = "8ddec087"
	beforeLevels = "15f3881a"
)

// TestRollingUpgradeAndBack brings a cluster from the program of the commit before, and from that of the last release, to this one,
// node by node, and back, while all workloads run on a full cache. Each program starts from what the other one has
// written: log, snapshot and cluster map.
func TestRollingUpgradeAndBack(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for _, commit := range []string{*beforeFlag, release150} {
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			rollAndBack(t, cluster.ProgramAt(t, commit))
		})
	}
}

func rollAndBack(t *testing.T, before string) {
	current := livecluster.Program(t) // built before the workloads begin to displace keys
	c := livecluster.New(t, 3, "--groups", "3")
	for _, node := range c.Nodes {
		node.Program = before
		node.Start()
	}
	c.Connect()
	// That is so after a commit that takes an unreleased level back. Released levels stay: TestClustersOfEarlierReleasesServe needs them.
	if level := c.ClusterMap().FeatureLevel; level > op.NewestFeatures {
		t.Skipf("this is no upgrade: the earlier program forms a cluster at feature level %d, and this one knows levels up to %d", level, op.NewestFeatures)
	}
	cache := fillCache(c)
	n := newLiveNemesis(c)
	loads := workload.All()
	stop := sync.OnceFunc(n.begin(loads, client.Config{}))
	defer stop()
	journal, dial := redisload.NewJournal(t, "{journal}"), func(random *rand.Rand) *redisconn.Conn {
		conn, err := c.Nodes[random.IntN(len(c.Nodes))].DialRedis()
		if err != nil {
			return nil
		}
		return &redisconn.Conn{Socket: conn, In: bufio.NewReader(conn)}
	}
	stopRedis := journal.Begin(1, 4, 40*time.Millisecond, dial)
	defer stopRedis()
	for _, program := range []string{current, before} {
		for _, node := range c.Nodes {
			n.awaitOperations(200)
			renewSnapshot(node)
			node.Stop()
			node.Program = program
			node.Start()
			waitCaughtUpUnderLoad(c)
			cache.evictOnEveryReplica()
		}
	}
	n.awaitOperations(200)
	stop()
	stopRedis()
	n.judge(loads)
	journal.Check(redisconn.Dial(t, c.Nodes[0].RESP))
	t.Log(n.tally)
}

// fullCache keeps all groups at their limit. It replaces only a small part of its first keys, so the younger keys of workloads stay.
type fullCache struct {
	cluster *livecluster.Cluster
	keys    int
}

func fillCache(c *livecluster.Cluster) *fullCache {
	if err := direct.Of(c.Client).SetConfig(c.T.Context(), "max-bytes", "4MiB"); err != nil {
		c.T.Fatal(err)
	}
	if c.ClusterMap().Settings.Policy() == rule.NoEviction {
		if err := direct.Of(c.Client).SetConfig(c.T.Context(), "maxmemory-policy", "volatile-allstrings-lru"); err != nil {
			c.T.Fatal(err)
		}
	}
	cache := &fullCache{cluster: c}
	cache.add(250)
	suite.Eventually(c.T, "all groups are full", func() error { return cache.checkEvictedSince(nil) })
	return cache
}

func (f *fullCache) add(keys int) {
	for range keys {
		f.keys++
		f.cluster.Set(fmt.Sprint("filler", f.keys), strings.Repeat("v", 64<<10))
	}
}

func (f *fullCache) evictOnEveryReplica() {
	var before map[string]uint64
	suite.Eventually(f.cluster.T, "the nodes report their evictions", func() (err error) {
		before, err = f.evictions()
		return err
	})
	m := f.cluster.ClusterMap()
	for _, group := range m.Groups {
		for added := 0; added < 3; {
			f.keys++
			key := fmt.Sprint("filler", f.keys)
			if m.GroupOf(m.SlotOf([]byte(key))) == group.ID {
				f.cluster.Set(key, strings.Repeat("v", 64<<10))
				added++
			}
		}
	}
	suite.Eventually(f.cluster.T, "every replica evicts", func() error { return f.checkEvictedSince(before) })
}

// evictions returns the count of each replica of a data group.
func (f *fullCache) evictions() (map[string]uint64, error) {
	nodes, err := f.cluster.Status()
	counts := map[string]uint64{}
	for _, n := range nodes {
		for _, r := range n.Replicas {
			if r.Group != 0 {
				counts[fmt.Sprint("group ", r.Group, " on ", n.Node)] = r.Evicted
			}
		}
	}
	return counts, errors.Join(err, nearlyCaughtUp(nodes, f.cluster.ClusterMap()))
}

func (f *fullCache) checkEvictedSince(before map[string]uint64) error {
	now, err := f.evictions()
	for replica, count := range now {
		if count == before[replica] {
			return fmt.Errorf("%s still has %d evictions", replica, count)
		}
	}
	return err
}

// TestUpgradeFromBeforeLevelsStopsAllNodes: a node that is updated alone says what to do. With all nodes updated, nothing is lost.
func TestUpgradeFromBeforeLevelsStopsAllNodes(t *testing.T) {
	t.Parallel()
	suite.OnlyLong(t, "TestClustersOfEarlierReleasesServe in server starts on its data")
	old := cluster.ProgramAt(t, beforeLevels)
	c := startOldCluster(t, old, func(c *livecluster.Cluster) {
		for _, node := range c.Nodes {
			node.Args = append(node.Args, "--log", "wal")
		}
	})
	for i := range 20 {
		if err := runOld(c, old, "set", fmt.Sprint("key", i), "old"); err != nil {
			t.Fatal(err)
		}
	}
	c.Nodes[0].Stop()
	wantRefusal(t, c.Nodes[0], "stop all nodes")
	awaitOld(c, old)
	for _, node := range c.Nodes {
		node.Stop()
	}
	for _, node := range c.Nodes {
		node.Program = ""
		node.Start()
	}
	c.WaitReady()
	suite.Eventually(t, "the cluster reaches the newest level", func() error {
		if _, err := direct.Of(c.Client).Upgrade(t.Context()); c.ClusterMap().FeatureLevel != op.NewestFeatures {
			return fmt.Errorf("upgrade: %v", err)
		}
		return nil
	})
	for i := range 20 {
		c.Want(fmt.Sprint("key", i), "old")
	}
	c.Set("key0", "new")
}

// TestDevServesWhatTheReleaseWrote goes the way of the README's tour in a directory of the release's ringraft dev.
func TestDevServesWhatTheReleaseWrote(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for _, commit := range []string{release100, release110, release120, release121, release130, release131, release140, release150} {
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			continueDevOf(t, cluster.ProgramAt(t, commit))
		})
	}
}

func continueDevOf(t *testing.T, before string) {
	d := startDev(t, before)
	for _, args := range [][]string{{"set", "greeting", "hello"}, {"set", "visits", "11"}} {
		write := exec.CommandContext(t.Context(), before, args...) // the Go client refuses a cluster that is too old
		write.Env = cluster.Env("RINGRAFT_ENDPOINTS="+d.Native(1), "RINGRAFT_TIMEOUT=1m")
		if out, err := write.CombinedOutput(); err != nil {
			t.Fatalf("%q: %v: %s", args, err, out)
		}
	}
	d.endWith(syscall.SIGINT)

	d.Start(t, suite.Timeout, livecluster.Program(t))
	d.wantThroughFronts("greeting", "hello")
	cl := d.connect()
	kill(t, d.Pids()[2], syscall.SIGKILL)
	if visits, err := cl.Add(t.Context(), "visits", 1); err != nil || visits != 12 {
		t.Errorf("after the kill: %d visits, %v; want 12", visits, err)
	}
	d.endWith(syscall.SIGINT)
}

// awaitOperations returns once so many more operations have been done.
func (n *liveNemesis) awaitOperations(more int) {
	n.cluster.T.Helper()
	want := n.tally.Done() + more
	suite.Eventually(n.cluster.T, "clients go on", func() error {
		if done := n.tally.Done(); done < want {
			return fmt.Errorf("%d operations are done, want %d", done, want)
		}
		return nil
	})
}

// renewSnapshot returns once the node has another snapshot of group 1 than before.
func renewSnapshot(n *livecluster.Node) {
	n.T.Helper()
	all := func() []string {
		found, err := filepath.Glob(filepath.Join(n.Data, "groups", "1.*", "snapshots", "*[0-9]"))
		if err != nil {
			n.T.Fatal(err)
		}
		return found
	}
	old := all()
	n.Signal(syscall.SIGUSR1)
	suite.Eventually(n.T, "there is a new snapshot", func() error {
		if now := all(); len(now) == 0 || slices.Equal(now, old) {
			return fmt.Errorf("there are %q", now)
		}
		return nil
	})
}
