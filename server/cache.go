package server

import (
	"github.com/ringraft/ringraft/internal/sizing"
	"github.com/ringraft/ringraft/placement"
)

// This file has what a node needs for [Config.Cache], beside the settings of its first map.

// volumeRoom returns placement.Node.VolumeRoom, or 0 without a disk.
func (n *Node) volumeRoom() int64 {
	disk, measured := n.store.(interface{ DiskSize() int64 })
	if !measured || disk.DiskSize() == 0 || n.cfg.fileBound() > 0 { // the share of records fits that bound
		return 0
	}
	return min(sizing.VolumeRoom(disk.DiskSize(), n.cfg.MinFree), placement.MaxCapacity)
}

// warnOfIgnoredCache is called once the node is ready. A flag must not make a cluster with data of unknown value lose it.
func (n *Node) warnOfIgnoredCache() {
	if n.cfg.Cache && !n.shard.Map().Settings.ResetsGroups {
		n.log.Warn("--cache applies only to a new cluster; make this one a cache with ringraft cluster config set: durability os, and on-data-loss reset")
	}
}
