package consensus

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/shard/storage"
)

// agingStore gives the snapshots of one group back with a bit flipped.
type agingStore struct {
	*storage.Memory
	group uint64
}

func (s agingStore) OpenReplica(group, generation uint64) (*storage.Replica, error) {
	r, err := s.Memory.OpenReplica(group, generation)
	if err == nil && group == s.group {
		r.Snapshots = agingSnapshots{r.Snapshots}
	}
	return r, err
}

type agingSnapshots struct{ storage.SnapshotStore }

func (s agingSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	metas, err := s.List()
	if err != nil {
		return nil, nil, err
	}
	meta, r, err := s.SnapshotStore.Open(id)
	if err != nil || id != metas[0].ID {
		return meta, r, err
	}
	defer r.Close()
	b, err := io.ReadAll(r)
	if err != nil {
		return nil, nil, err
	}
	b[len(b)/2] ^= 1
	return meta, io.NopCloser(bytes.NewReader(b)), nil
}

// TestSimReplicaWithADamagedSnapshotDoesNotStart: it has older state too, but what lies
// between that and its log it has acknowledged and cannot know any more. It says so,
// and the others go on.
func TestSimReplicaWithADamagedSnapshotDoesNotStart(t *testing.T) {
	simcluster.RunWithShortLogs(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		for range 2 { // so often snapshots are taken, and the log then begins behind the first
			c.FillLog("k", 300)
		}
		bad := c.Follower(0, 1)
		c.Halt(bad)
		s := c.Nodes[bad]
		s.Wrap = func(shard.Store) shard.Store { return agingStore{s.Store, 1} }
		c.Restart(bad)
		synctest.Wait()
		if status := c.ReplicaStatus(bad, 1); status.Role != "quarantined" || !strings.Contains(status.Reason, "snapshot") {
			t.Errorf("the replica is %+v, want a quarantine for its snapshot", status)
		}
		for i := range 100 {
			key := fmt.Appendf(nil, "k%d", i)
			if res := c.DoAmong(c.Without(bad), op.Get{Key: key}, op.Linearizable); string(res.Value) != fmt.Sprint(200+i) {
				t.Errorf("%s is %q", key, res.Value)
			}
		}
	})
}
