package shard

import "github.com/ringraft/ringraft/internal/op/clusterop"

// snapshotTransfers returns clusterop.NodeStatus.Snapshots.
func (rp *reporter) snapshotTransfers() (all []clusterop.SnapshotTransfer) {
	for _, t := range rp.host.Transfers() {
		all = append(all, clusterop.SnapshotTransfer(t))
	}
	return all
}
