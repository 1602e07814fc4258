package members

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/rule"
)

// hotHash is a cache with one large hash, beside keys that nobody reads.
type hotHash struct {
	*simcluster.Cluster
	key    []byte
	size   int64 // of the cache, or of its quota
	unused int   // keys so far
	spares bool  // they avoid the hash's group
}

func (c *hotHash) store(bytes int64) {
	const fieldBytes = 8 << 10
	for i := range bytes / fieldBytes {
		hset := op.Element{Key: c.key, Name: []byte("hset"), Args: [][]byte{fmt.Append(nil, i), make([]byte, fieldBytes)}}
		if res := c.Do(hset, op.Local); res.Err != nil {
			c.T.Fatalf("field %d: %v", i, res.Err)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

func (c *hotHash) read() (found bool) {
	return c.Do(op.Elements{Key: c.key, Name: []byte("hget"), Args: [][]byte{[]byte("0")}}, op.Fresh).Version != 0
}

// flood writes unused keys, and calls each between them.
func (c *hotHash) flood(bytes int64, each func()) {
	const valueBytes = 8 << 10
	m := c.ClusterMap()
	for written := int64(0); written < bytes; c.unused++ {
		key := fmt.Append(nil, "p", c.unused)
		if c.spares && m.GroupOf(m.SlotOf(key)) == m.GroupOf(m.SlotOf(c.key)) {
			continue
		}
		if res := c.Do(op.Set{Key: key, Value: make([]byte, valueBytes)}, op.Local); res.Err != nil {
			c.T.Fatalf("%s: %v", key, res.Err)
		}
		written += valueBytes
		each()
		time.Sleep(2 * time.Millisecond)
	}
}

func TestSimAKeyInUseOutlastsUnusedOnesOfOtherGroups(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		percent             int64 // of the cache, of which each group has 25
		quota, full, spares bool
	}{
		"a little over its share":  {percent: 28},
		"twice its share":          {percent: 47},
		"under a quota":            {percent: 40, quota: true},
		"it grows in a full cache": {percent: 40, full: true},
		"alone in its group":       {percent: 40, spares: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := &hotHash{Cluster: newLendingCluster(t, "allkeys-lru"), key: []byte("p catalog"), size: lendingRoom, spares: tc.spares}
				if tc.quota {
					c.size /= 2
					c.Do(clusterop.SetRule{Rule: rule.Rule{Prefix: "p", MaxBytes: c.size}}, op.Local)
				}
				if tc.full {
					c.flood(c.size*5/4, func() {})
				}
				c.store(c.size * tc.percent / 100)
				use := func() {
					if !c.read() {
						t.Fatalf("the hash is evicted after %d unused keys", c.unused)
					}
				}
				c.flood(c.size*2, use)
				if held := totalAt(c.Cluster, "n2").Bytes; held > c.size+c.size/16 || held < c.size*3/4 {
					t.Errorf("the groups hold %d bytes, want about %d", held, c.size)
				}
				c.spares = false
				c.flood(c.size*3, func() {})
				if c.read() {
					t.Error("the hash is there long after its last use")
				}
				for _, r := range c.StatusOf("n2").Replicas {
					if r.Bytes > c.size/3 {
						t.Errorf("group %d still holds %d of %d bytes", r.Group, r.Bytes, c.size)
					}
				}
			})
		})
	}
}
