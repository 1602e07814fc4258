package shard

import (
	"context"

	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// This file connects the parts of a node. Each part gets the functions that it needs, not the node.

func (n *Node) newHost() *consensus.Host {
	return consensus.NewHost(consensus.HostConfig{
		Node: n.cfg.ID, Store: n.cfg.Store, Log: n.log,
		Heartbeat: n.cfg.Heartbeat, SnapshotAfter: n.cfg.SnapshotAfter, SnapshotInterval: n.cfg.SnapshotInterval, SnapshotMemory: n.cfg.SnapshotMemory,
		MoveRate:  func() int64 { return n.Map().Settings.Speed() },
		Member:    func(node string) bool { _, known := n.Map().Node(node); return known },
		Preferred: func(group uint64) []string { return n.master.inOrder(meta.NodesOf(placedIn(n.current.Load(), group))) },
		Leaving:   n.draining.Load,
		Confirm:   n.peers.confirm,
		Lease:     n.askLeases,
		Confirmed: n.peers.confirmed,
		Recall:    n.peers.recall,
		Report:    n.peers.report,
	})
}

func (n *Node) newMonitor() *health.Monitor {
	return health.NewMonitor(health.Config{
		Self: n.cfg.ID, Log: n.log, Cluster: n.knownMap, Full: n.cfg.Store.Full, Leader: n.host.Leader, Leaderless: n.host.Leaderless, Statuses: n.statuses,
		Reachable: func(node string) bool { return n.peers.Reachable(node) }, // Start sets the network
	})
}

// knownMap returns the cluster map or, if there is none yet, a map that has only the members.
func (n *Node) knownMap() placement.Map {
	m := n.Map()
	if m.Epoch == 0 {
		for _, id := range sortedKeys(n.cfg.Store.Identity().Members) {
			m.Nodes = append(m.Nodes, placement.Node{ID: id})
		}
	}
	return m
}

// openMeta starts the node's replica of the meta group.
func (n *Node) openMeta() (*metaReplica, error) {
	id := n.cfg.Store.Identity()
	return openMeta(metaConfig{
		joined:  id.Joined,
		self:    placement.Node{ID: n.cfg.ID, Incarnation: id.Incarnation, Native: n.cfg.Native, Peer: n.cfg.Peer, Zone: n.cfg.Zone, Room: n.cfg.Room},
		members: id.Members, firstMap: n.firstMap, log: n.log, clock: n.cfg.Clock,
		current: n.current.Load, changed: n.mapChanged, cert: n.cfg.Certificate, slow: n.cfg.Store.Slow, statuses: n.statuses, health: n.health, peers: n.peers,
	}, n.host)
}

// openGroup starts the node's replica of a data group. After served is closed, the replica may be
// put in quarantine or restarted.
func (n *Node) openGroup(id uint64, h hosting, served <-chan struct{}) (*group, error) {
	later := func(do func()) {
		n.background.Start(func() {
			select {
			case <-served:
				do()
			case <-n.ctx.Done():
			}
		})
	}
	return openGroup(groupConfig{
		id: id, hosting: h, self: n.cfg.ID, log: n.log, clock: n.cfg.Clock,
		current: n.current.Load, full: n.cfg.Store.Full, slow: n.cfg.Store.Slow, leaving: n.draining.Load, health: n.health, peers: n.peers, flusher: n.flusher, marks: &n.marks, arrived: n.arrivals.received,
		feedBytes: n.cfg.FeedBytes / max(len(n.Map().Replicas(n.cfg.ID)), 1),
		do:        n.do,
		master:    n.master,
		opening:   &n.opening,
		ask:       n.askAny, copyTo: n.writeCopy,
		end: n.endChange, confirms: n.confirmsGroup, note: n.noteBroken,
		quarantine: func(reason string) { later(func() { n.quarantine(id, reason) }) },
		reopen:     func(g *group) { later(func() { n.reopen(g) }) },
	}, n.host)
}

// newRemoteReads returns the queue for reads of a group that other nodes lead.
func (n *Node) newRemoteReads(group uint64) *remoteReads {
	r := &remoteReads{
		group: group, self: n.cfg.ID,
		here: n.group, current: n.current.Load, health: n.health, peers: n.peers,
		neighbour: func() string { return n.neighbour(n.current.Load(), group) },
	}
	r.rounds = tasks.NewRounds(r.round)
	return r
}

// apply is the Do of Start, for parts that are made before.
func (n *Node) apply(ctx context.Context, o op.Op, doubted *bool) op.Result {
	return n.do(ctx, o, doubted)
}
