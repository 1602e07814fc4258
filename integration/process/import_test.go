package process

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// TestRealDataSurvivesTheDeathOfABusyLeader loads real records, kills a leader that
// takes them, goes on, and brings it back. What was acknowledged is there in the end,
// for the cluster as a whole and on each replica by itself.
func TestRealDataSurvivesTheDeathOfABusyLeader(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	records := realRecords(t)
	c := livecluster.Start(t, 3)
	im := startImport(c, records)
	im.await(len(records) / 3)
	victim := c.Leader(busiestGroup(c))
	victim.Kill()
	im.await(2 * len(records) / 3)
	victim.Start()
	im.finish()

	wantAll(c, records)
	livecluster.WantEqualDigests(t, c.WaitCaughtUp())
	for _, n := range c.Nodes {
		wantAllOn(c, n, records)
	}
}

// liveImport writes records with many callers. The keys are nobody else's: a write
// whose outcome is unknown is written again.
type liveImport struct {
	c    *livecluster.Cluster
	done atomic.Int64 // records acknowledged
	wg   sync.WaitGroup
}

// bytesUnderWay is what the callers of an import write at once, at most. A busy machine must be able to store that within the time of
// a single attempt.
const bytesUnderWay = 512 << 10

func startImport(c *livecluster.Cluster, records map[string][]byte) *liveImport {
	im := &liveImport{c: c}
	keys := make(chan string)
	ctx := c.T.Context()
	im.wg.Go(func() {
		defer close(keys)
		for _, key := range slices.Sorted(maps.Keys(records)) {
			keys <- key
		}
	})
	largest := 0
	for _, value := range records {
		largest = max(largest, len(value))
	}
	for range max(1, min(64, bytesUnderWay/max(largest, 1))) {
		im.wg.Go(func() {
			for key := range keys {
				if err := c.SetUntilDone(ctx, key, records[key]); err != nil {
					c.T.Errorf("set %q: %v", key, err)
				}
				im.done.Add(1)
			}
		})
	}
	c.T.Cleanup(im.wg.Wait)
	return im
}

// await returns once count records are acknowledged.
func (im *liveImport) await(count int) {
	im.c.T.Helper()
	suite.Eventually(im.c.T, fmt.Sprintf("%d records are acknowledged", count), func() error {
		if done := im.done.Load(); done < int64(count) {
			return fmt.Errorf("%d are", done)
		}
		return nil
	})
}

func (im *liveImport) finish() {
	im.c.T.Helper()
	im.wg.Wait()
	if im.c.T.Failed() {
		im.c.T.FailNow()
	}
}

// busiestGroup returns the group that holds the most keys.
func busiestGroup(c *livecluster.Cluster) uint64 {
	c.T.Helper()
	nodes, err := c.Status()
	if err != nil {
		c.T.Fatal(err)
	}
	var busiest clusterop.ReplicaStatus
	for _, n := range nodes {
		for _, r := range n.Replicas {
			if r.Keys > busiest.Keys {
				busiest = r
			}
		}
	}
	if busiest.Keys == 0 {
		c.T.Fatalf("no replica holds a key: %+v", nodes)
	}
	return busiest.Group
}

// wantAll fails the test unless a linearizable read finds every record.
func wantAll(c *livecluster.Cluster, records map[string][]byte) {
	c.T.Helper()
	for keys := range slices.Chunk(slices.Sorted(maps.Keys(records)), 1000) {
		results, err := c.Client.GetMany(c.T.Context(), keys, client.At(client.Linearizable))
		if err != nil {
			c.T.Fatal(err)
		}
		for i, r := range results {
			if !bytes.Equal(r.Value.Bytes, records[keys[i]]) {
				c.T.Fatalf("linearizable read of %q: %q, found %t; want %q", keys[i], r.Value.Bytes, r.Existed, records[keys[i]])
			}
		}
	}
}

// wantAllOn fails the test unless node's own replicas hold every record.
func wantAllOn(c *livecluster.Cluster, n *livecluster.Node, records map[string][]byte) {
	c.T.Helper()
	conn := c.ConnectTo(n)
	for group, keys := range keysByGroup(c.ClusterMap(), records) {
		for part := range slices.Chunk(keys, 100) {
			res, err := conn.Do(c.T.Context(), &op.Request{Level: op.Local, Op: op.MGet{Keys: part}})
			if err != nil || res.Err != nil || len(res.Items) != len(part) {
				c.T.Fatalf("local read of group %d on %s: %d items, %v, %v", group, n.ID, len(res.Items), res.Err, err)
			}
			for i, item := range res.Items {
				if want := records[string(part[i])]; !bytes.Equal(item.Value, want) {
					c.T.Fatalf("local read of %q on %s: %q, found %t; want %q", part[i], n.ID, item.Value, item.Found, want)
				}
			}
		}
	}
}
