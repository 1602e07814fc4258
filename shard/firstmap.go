package shard

import (
	"context"
	"maps"
	"slices"

	"github.com/ringraft/ringraft/internal/clusterid"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/formation"
)

// firstPlanner plans the first map of a cluster, if this founder is its first leader.
type firstPlanner struct {
	cfg        *Config
	peers      *peerClient
	membership *membership
	witnesses  []string // the founders that have said so to this node; the others tell the first map themselves
}

// firstMap plans a new cluster from the members that formed it.
func (p *firstPlanner) firstMap(ctx context.Context) (placement.Map, error) {
	id := p.cfg.Store.Identity()
	var nodes []placement.Node
	for _, name := range slices.Sorted(maps.Keys(id.Members)) {
		addr := p.membership.address(name)
		nodes = append(nodes, placement.Node{ID: name, Incarnation: id.Members[name], Peer: addr, Witness: slices.Contains(p.witnesses, name)})
	}
	if len(nodes) > p.cfg.Replicas {
		tasks.InParallel(nodes, func(i int, n placement.Node) { nodes[i].Zone = p.zoneOf(ctx, n.ID) })
	}
	settings := placement.Settings{MaxBytes: op.DefaultMaxBytes, MaxValueBytes: op.MaxValueLimit}
	if p.cfg.MemoryCopies != p.cfg.Replicas {
		settings.MemoryCopies = p.cfg.MemoryCopies
	}
	first, err := placement.New(id.Cluster, nodes, p.cfg.Groups, p.cfg.Replicas, settings)
	if p.cfg.OneLeader {
		first = first.WithOneLeader()
	}
	if p.cfg.Standalone && p.cfg.Groups == 1 {
		first.Settings.MaxBytes *= defaultGroups // the cluster holds as much as in cluster mode
	}
	first.FeatureLevel = p.cfg.Features.Newest
	first.Hash = clusterid.Hash(id.Cluster)
	first.Users = p.cfg.Users
	first.Archive.AwaitsRestore = p.membership.wantsRestore() && first.FeatureLevel >= op.Transfers
	if first.FeatureLevel >= op.MemoryRules && (p.cfg.Room > 0 || p.cfg.MaxMemory > 0) {
		first.Settings.Automatic, first.Settings.MaxMemory = true, p.cfg.MaxMemory
		for i := range first.Nodes {
			if !first.Nodes[i].Witness {
				first.Nodes[i].Room = p.cfg.Room // until each node tells its own
			}
		}
	}
	if err == nil && first.FeatureLevel >= op.MemoryRules && p.cfg.MaxMemoryPolicy != "" {
		var chosen placement.Map
		chosen, err = first.WithSetting("maxmemory-policy", p.cfg.MaxMemoryPolicy)
		first.Settings = chosen.Settings
	}
	return first, err
}

// zoneOf asks a member for its zone. It returns "" if there is no answer: then replicas move once the member has told its zone.
func (p *firstPlanner) zoneOf(ctx context.Context, node string) string {
	if node == p.cfg.ID {
		return p.cfg.Zone
	}
	ctx, cancel := context.WithTimeout(ctx, 2*consensus.CallTimeout)
	defer cancel()
	for ctx.Err() == nil {
		var g formation.Greeting
		err := p.peers.ask(ctx, node, callGreet, formation.Greeting{Hash: p.cfg.Hash}, &g)
		if err == nil {
			return g.Zone
		}
		tasks.Pause(ctx, greetPeriod)
	}
	return ""
}
