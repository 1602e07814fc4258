package shard

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/shard/internal/fitness"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/peercall"
	"github.com/ringraft/ringraft/shard/storage"
)

// This file connects package fitness to the node.

func (n *Node) newFitness() *fitness.Watch {
	return fitness.New(fitness.Config{
		Self: n.cfg.ID, Log: n.log, Map: n.cluster.Map, View: n.roster.View, Priority: n.cfg.Priority, ProbePort: n.cfg.ProbePort,
		Disk: diskConfig(n), Links: linkConfig(n),
		Processors: fitness.ProcessorConfig{
			Load: n.cfg.ProcessorLoad,
			Statuses: func(ctx context.Context, nodes []string) []clusterop.NodeStatus {
				return n.reporter.briefStatuses(ctx, nodes)
			},
		},
		Master:   func() string { return n.master.Followed() },
		OnChange: n.roster.Notify,
		OnRanks:  func() { n.hosting.BalanceSoon() },
		Record: func(ctx context.Context, handover meta.Handover) {
			if !compat.At(n.Map().FeatureLevel).HandoverEvents {
				return
			}
			result := n.changeMap(ctx, meta.Command{Handover: &handover})
			if err := result.Err(); err != nil {
				n.log.Debug("a handover is missing in the events", "err", err)
			}
		},
	})
}

func diskConfig(n *Node) fitness.DiskConfig {
	store := n.cfg.Store
	return fitness.DiskConfig{
		Stalling: store.Slow, Snapshotting: n.host.Snapshotting,
		Writes: func() (int64, time.Duration) { return store.Writes().Timed(), store.Writes().Took() },
		Probe: func() error {
			if storage.Durability(n.Map().Settings.Durability) != storage.OnDisk {
				return nil // clients wait for no sync
			}
			return store.Probe()
		},
		Neighbours: func(ctx context.Context) []clusterop.NodeStatus { return n.reporter.briefStatuses(ctx, n.Neighbours()) },
	}
}

func linkConfig(n *Node) fitness.LinkConfig {
	return fitness.LinkConfig{
		Network: n.peers, // Start connects it
		Traffic: func() (sent, received int64) {
			sent, received = n.peers.Traffic()
			toClients, fromClients := n.cfg.ClientTraffic()
			return sent + toClients, received + fromClients
		},
		Ask: func(ctx context.Context, node string, q fitness.Question) (answer fitness.Measurement, err error) {
			err = n.peers.AskUntil(ctx, node, peercall.Measure, q, &answer)
			return answer, err
		},
	}
}
