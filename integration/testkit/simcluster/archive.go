package simcluster

import (
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/memstore"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/transfer/archiver"
	"github.com/ringraft/ringraft/server/transfer/objectstore"
	"github.com/ringraft/ringraft/shard"
)

// ArchivedCluster takes snapshots often, so its logs would soon lack what the archive needs.
type ArchivedCluster struct {
	*Cluster
	workload.ArchiveJournal
	Store *memstore.Store
	Cfg   archiver.Config
}

// ArchiveIn is the configuration of a node that was started with --archive.
func ArchiveIn(store *memstore.Store) archiver.Config {
	open := func(string) (objectstore.Store, error) { return store, nil }
	return archiver.Config{Open: open, Flags: placement.Archive{Location: "/archive"}}
}

// NewArchiver returns the archiver for a node of a simulation.
func NewArchiver(node *shard.Config, cfg archiver.Config) *archiver.Archiver {
	cfg.Node = node.ID
	cfg.Logger = node.Logger
	return archiver.New(cfg)
}

// NewArchivedCluster returns an unformed cluster whose nodes share an archive in memory.
func NewArchivedCluster(t *testing.T, nodes, groups int) *ArchivedCluster {
	c := &ArchivedCluster{Cluster: NewUnformed(t, nodes, groups), Store: memstore.New(nil)}
	c.Cfg = ArchiveIn(c.Store)
	c.Tune = func(node *shard.Config) {
		node.Archiver = NewArchiver(node, c.Cfg)
		node.SnapshotAfter = 40
		node.SnapshotInterval = 3 * time.Second
	}
	return c
}

// RunWithArchive leaves it to the scenario to form the cluster.
func RunWithArchive(t *testing.T, groups int, scenario func(*testing.T, *ArchivedCluster)) {
	t.Parallel()
	InFakeTime(t, func(t *testing.T) { scenario(t, NewArchivedCluster(t, 3, groups)) })
}

// Totals adds up the nodes' statuses.
func (c *ArchivedCluster) Totals() (sum clusterop.ArchiveStatus) {
	for id, n := range c.Nodes {
		if n.Node == nil {
			continue
		}
		s := c.StatusOf(id).Archive
		sum.Problem += s.Problem
		sum.Gaps += s.Gaps
		sum.Uploaded += s.Uploaded
		sum.Newest = max(sum.Newest, s.Newest)
	}
	return sum
}
