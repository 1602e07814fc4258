package members

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/shard/storage"
)

// These tests change a cluster again and again. Afterwards, no node may have more of anything than before.

// TestSimNodesLeaveNoTraces: a node joins, gets replicas, and is removed. With -long that happens 1,000 times.
func TestSimNodesLeaveNoTraces(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	changeAgain(t, 2, 4, 100, 10, (*lastingCluster).visit)
}

// TestSimSplitsThatAreGivenUpLeaveNoTraces: a group is divided, and a node of the new group is cut off. With -long that
// happens 100 times.
func TestSimSplitsThatAreGivenUpLeaveNoTraces(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	changeAgain(t, 1, 2, 20, 5, (*lastingCluster).failToSplit)
}

// lastingCluster has three nodes that keep their data in files.
type lastingCluster struct {
	*simcluster.Cluster
	files map[string]*storage.Dir
}

// changeAgain does something to a cluster several times. With -long, it does that to several clusters, and more often.
func changeAgain(t *testing.T, groups, times, clusters, longTimes int, change func(c *lastingCluster, i int)) {
	if !*suite.LongFlag {
		clusters = 1
	} else {
		times = longTimes
	}
	for i := range clusters {
		t.Run(fmt.Sprint("cluster ", i), func(t *testing.T) {
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := newLastingCluster(t, groups)
				change(c, 0) // fills what is kept for reuse
				before := clusterTables(c.Cluster)
				for i := range times {
					change(c, i+1)
				}
				for _, leak := range clusterTables(c.Cluster).leaks(before, times) {
					t.Error(leak)
				}
				c.checkFiles()
			})
		})
	}
}

func newLastingCluster(t *testing.T, groups int) *lastingCluster {
	t.Helper()
	files := map[string]*storage.Dir{}
	for _, id := range []string{"n1", "n2", "n3"} {
		dir, err := storage.Open(filepath.Join(t.TempDir(), id), storage.Config{Node: id})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { // after the nodes have stopped
			if err := dir.Close(); err != nil {
				t.Error(err)
			}
		})
		files[id] = dir
	}
	c := simcluster.NewUnformed(t, len(files), groups)
	c.Tune = func(cfg *shard.Config) { cfg.SnapshotAfter, cfg.SnapshotInterval = 16, time.Second } // so that logs stay short
	for id, s := range c.Nodes {
		s.Wrap = func(shard.Store) shard.Store { return files[id] }
	}
	c.Form()
	return &lastingCluster{c, files}
}

// visit lets a node join. Once it has replicas, it is drained, stopped and removed.
func (c *lastingCluster) visit(i int) {
	c.T.Helper()
	id := fmt.Sprint("visitor", i)
	c.Join(id)
	c.Settle("spread over "+id, func(m placement.Map) bool { return len(m.Replicas(id)) > 0 })
	c.SetNode(id, "leaving")
	c.Settle("off "+id, func(m placement.Map) bool { return len(m.Replicas(id)) == 0 && !slices.Contains(m.Voters(), id) })
	c.Halt(id)
	time.Sleep(5 * time.Second) // the others notice
	c.SetNode(id, "removed")
	delete(c.Nodes, id)
}

// failToSplit cuts a node off as soon as a group is being divided, until that is given up.
func (c *lastingCluster) failToSplit(int) {
	c.T.Helper()
	c.Do(clusterop.SetGroups{Number: 2}, op.Local)
	c.awaitChange(true)
	c.Fabric.Isolate("n3")
	c.awaitChange(false)
	c.Do(clusterop.SetGroups{Number: 1}, op.Local) // otherwise it begins anew
	c.Fabric.HealAll()
	if n := len(c.ClusterMap().Groups); n != 1 {
		c.T.Fatalf("the split was not given up: there are %d groups", n)
	}
}

// awaitChange waits until a group changes, or none does.
func (c *lastingCluster) awaitChange(wanted bool) {
	c.T.Helper()
	for end := time.Now().Add(10 * time.Minute); simcluster.Changing(c.ClusterMap()) != wanted; time.Sleep(100 * time.Millisecond) {
		if time.Now().After(end) {
			c.T.Fatalf("after ten minutes: a group changes: %v", !wanted)
		}
	}
}

// checkFiles makes sure that the nodes keep nothing but the replicas that the map names.
func (c *lastingCluster) checkFiles() {
	c.T.Helper()
	for id, dir := range c.files {
		checkStoredBy(c.Cluster, id, dir)
		if copies, err := dir.Copies(); err != nil || len(copies) > 0 {
			c.T.Errorf("%s still has the copies %q, %v", id, copies, err)
		}
	}
}
