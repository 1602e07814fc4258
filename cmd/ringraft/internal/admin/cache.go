package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/bytesize"
	"github.com/ringraft/ringraft/placement"
)

// This file has what the commands say about a cluster that resets lost groups.

// confirmResets asks whether a reset may take all data, and then turns resets on. It returns the refusal if that has another cause.
func confirmResets(ctx context.Context, cmd *console.Invocation, refusal error) error {
	m, err := cmd.Client.Map(ctx)
	if err != nil {
		return refusal
	}
	if _, err := m.WithSetting(placement.DataLossSetting, placement.ResetOnLoss); err != nil {
		return refusal
	}
	cmd.Note("The cluster may have locks, queues or protected keys. A reset takes them too, and nobody is asked then.")
	if !cmd.CLI.Bool("yes") {
		if err := cmd.Confirm(ctx, placement.ResetOnLoss); err != nil {
			return err
		}
	}
	return direct.Of(cmd.Client).SetConfig(ctx, placement.DataLossSetting, placement.ResetOnLoss+placement.AllowLoss)
}

func cacheFindings(m placement.Map, nodes []clusterop.NodeStatus) (found []string) {
	hasLasting := func(n clusterop.NodeStatus) bool {
		return slices.ContainsFunc(n.Replicas, func(r clusterop.ReplicaStatus) bool { return r.Lasting })
	}
	if m.Settings.ResetsGroups && slices.ContainsFunc(nodes, hasLasting) {
		found = append(found, "the cluster has locks, queues or protected keys, and a reset would take them: "+
			"keep them in another cluster, or set on-data-loss to wait and durability to disk")
	}
	for _, n := range m.SmallVolumes() {
		found = append(found, fmt.Sprintf("the volume of %s has room for only %s of keys, so the cache evicts early: enlarge it, and restart the node",
			n.ID, bytesize.Format(n.VolumeRoom)))
	}
	return found
}
