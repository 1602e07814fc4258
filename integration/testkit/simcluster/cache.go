package simcluster

import (
	"testing"
	"time"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/shard/storage"
)

// NewCache is New for a cluster with the settings of a cache. Its last nodes are witnesses.
func NewCache(t *testing.T, nodes, witnesses, groups int) *Cluster {
	c := NewUnformed(t, nodes, groups)
	c.Tune = func(cfg *shard.Config) { cfg.Cache = true }
	for _, m := range c.Init[nodes-witnesses:] {
		c.Nodes[m.ID].Witness = true
	}
	c.Form()
	time.Sleep(5 * time.Second) // leaders are the preferred ones
	return c
}

// CutPower ends nodes as a power cut does under durability os: their next start takes no replica of a data group into service.
func (c *Cluster) CutPower(ids ...string) {
	for _, id := range ids {
		if c.Nodes[id].Node != nil {
			c.Halt(id)
		}
		stored, _ := c.Nodes[id].Store.Stored() // memory does not fail
		for _, replica := range stored {
			if replica.Group != 0 {
				c.Outdate(id, replica.Group)
			}
		}
	}
}

// Outdate does that to one replica of a stopped node.
func (c *Cluster) Outdate(id string, group uint64) {
	if err := c.Nodes[id].Store.Quarantine(group, storage.Outdated); err != nil {
		c.T.Error(err)
	}
}

// Resets returns the resets that a node knows of.
func (c *Cluster) Resets(id string) (resets []placement.Event) {
	for _, e := range c.HistoryAt(id, 0) {
		if e.Kind == placement.GroupReset {
			resets = append(resets, e)
		}
	}
	return resets
}
