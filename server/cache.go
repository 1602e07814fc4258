package server

import (
	"errors"

	"github.com/ringraft/ringraft/internal/memory/sizing"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/replaced"
	"github.com/ringraft/ringraft/shard/storage"
)

// This file has what a node needs for [Config.Cache], beside the settings of its first map.

// volumeRoom returns placement.Node.VolumeRoom, or 0 without a disk.
func (n *Node) volumeRoom() int64 {
	disk, measured := n.store.(*storage.Dir)
	if !measured || disk.DiskSize() == 0 || n.cfg.fileBound() > 0 { // the share of records fits that bound
		return 0
	}
	return min(sizing.VolumeRoom(disk.DiskSize(), n.cfg.MinFree), placement.MaxCapacity)
}

// errIsNoCache refuses --cache. A flag must not make a cluster with data of unknown value lose it.
var errIsNoCache = errors.New("--cache applies only to a new cluster, and this one is no cache; start without the flag, " +
	"and run ringraft cluster config set for maxmemory-policy allkeys-lru, durability os and on-data-loss reset")

// checkCacheFlag is called once the node is ready. It refuses the flag if that was added since the last start. Otherwise the node has
// joined with it, or an operator has changed the settings since.
func (n *Node) checkCacheFlag(last clusterFlags) error {
	if !n.cfg.Cache {
		return nil
	}
	cluster, err := n.shard.Configure(n.ctx, func(replaced.Cluster) op.Op { return nil })
	switch {
	case err != nil, cluster.Map.Settings.ResetsGroups:
		return err
	case !last.Cache:
		return errIsNoCache
	}
	n.log.Warn("--cache is not applied: the cluster keeps its own settings")
	return nil
}
