package members

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/shard"
)

const (
	lendingRoom  = 8 * mib
	lendingValue = 32 << 10
)

func newLendingCluster(t *testing.T, policy string) *simcluster.Cluster {
	c := simcluster.NewUnformed(t, 3, 4)
	c.Tune = func(cfg *shard.Config) { cfg.Room = lendingRoom }
	c.Form()
	c.Do(clusterop.SetConfig{Name: "maxmemory-policy", Value: policy}, op.Local)
	return c
}

// fillPrefix writes about 16 MB/s, and returns how many writes got OOM.
func fillPrefix(c *simcluster.Cluster, prefix string, bytes int64) (refused int) {
	return fillWithValues(c, prefix, bytes, lendingValue)
}

func fillWithValues(c *simcluster.Cluster, prefix string, bytes, value int64) (refused int) {
	cl := c.From("n1")
	for i := range bytes / value {
		_, err := cl.Set(c.T.Context(), fmt.Sprint(prefix, i), make([]byte, value))
		if errors.Is(err, op.ErrOutOfMemory) {
			refused++
		} else if err != nil {
			c.T.Fatal(err)
		}
		time.Sleep(2 * time.Millisecond * time.Duration(value) / lendingValue)
	}
	time.Sleep(2 * time.Second)
	return refused
}

func totalAt(c *simcluster.Cluster, node string) (total clusterop.ReplicaStatus) {
	for _, r := range c.StatusOf(node).Replicas {
		total.Bytes += r.Bytes
		total.Evicted += r.Evicted
		total.Limit += r.Limit - r.Loan
	}
	return total
}

func TestSimOneGroupBorrowsWhatOthersLeaveFree(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"allkeys-lru", "noeviction"} {
		for name, size := range map[string]int64{"memory": lendingRoom, "quota": lendingRoom / 2} {
			t.Run(policy+" "+name, func(t *testing.T) {
				simcluster.InFakeTime(t, func(t *testing.T) {
					c := newLendingCluster(t, policy)
					if name == "quota" {
						c.Do(clusterop.SetRule{Rule: rule.Rule{Prefix: "p", MaxBytes: size}}, op.Local)
					}
					refused := fillPrefix(c, "p{tag}", size/2)
					if total := totalAt(c, "n2"); refused > 0 || total.Evicted > 0 || total.Limit != lendingRoom {
						t.Fatalf("one tag: %d writes refused, %d keys evicted, and the limit %d", refused, total.Evicted, total.Limit)
					}
					value := size / 1024 // with fewer keys, chance makes the groups' use uneven, and loans follow that
					refused = fillWithValues(c, "p", size*3/2, value)
					if held := totalAt(c, "n2").Bytes; held > size+size/16 || held < size-size/16 {
						t.Errorf("the full groups hold %d bytes, want about %d", held, size)
					}
					if policy == "allkeys-lru" && refused > 0 {
						t.Errorf("the lenders refused %d writes", refused)
					}
					epoch := c.ClusterMap().Epoch
					fillWithValues(c, "p more", size/4, value)
					if changes := c.ClusterMap().Epoch - epoch; changes > 0 {
						t.Errorf("the map of a full cache has changed %d times", changes)
					}
				})
			})
		}
	}
}

func TestSimFullCacheEvictsForItsReplicas(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newLendingCluster(t, "noeviction")
		setReplicas := func(value string) error {
			return direct.Of(c.From("n1")).SetConfig(t.Context(), placement.ReplicasSetting, value)
		}
		awaitReplicas := func(want int) {
			await(c, fmt.Sprint(want, " replicas"), func(m placement.Map) bool {
				return len(m.Replicas("n1"))+len(m.Replicas("n2"))+len(m.Replicas("n3")) == want*len(m.Groups)
			})
			time.Sleep(3 * time.Second)
		}
		c.Do(clusterop.SetConfig{Name: placement.ReplicasSetting, Value: "1"}, op.Local)
		awaitReplicas(1)
		fillPrefix(c, "p", lendingRoom*5/4)
		if err := setReplicas("3 evict"); err == nil || !strings.Contains(err.Error(), "maxmemory-policy noeviction") {
			t.Fatalf("without evictable keys: %v", err)
		}
		c.Do(clusterop.SetConfig{Name: "maxmemory-policy", Value: "allkeys-lru"}, op.Local)
		time.Sleep(time.Second)
		if err := setReplicas("3"); err == nil || !strings.Contains(err.Error(), `"3 evict" to lose about 2.0 MiB`) {
			t.Fatalf("without consent: %v", err)
		}
		if err := setReplicas("3 evict"); err != nil {
			t.Fatal(err)
		}
		awaitReplicas(3)
		held := totalAt(c, "n3").Bytes
		if m := c.ClusterMap(); m.Ceiling != 0 || held > lendingRoom || held < lendingRoom*15/16 {
			t.Errorf("n3 holds %d of %d bytes, and the ceiling is %d", held, lendingRoom, m.Ceiling)
		}
	})
}
