package shard

import (
	"context"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/health"
)

// What probes ask a node: does it serve, and is it ready? See docs/decisions/0026-one-diagnosis.md.

// Starting returns why the node takes no requests yet, or nil. While a node reads its data, the
// other nodes serve requests.
func (n *Node) Starting() error {
	if n.started.Load() {
		return nil
	}
	hasMap := n.meta.Load() != nil && n.Map().Epoch >= max(n.cluster.joined, 1)
	if hasMap && (len(n.Map().Nodes) > 1 || n.unready() == "") && !n.awaitsWallTime() {
		n.started.Store(true)
		return nil
	}
	return op.Unavailable("%s", n.awaited())
}

// awaited says what a starting node is waiting for.
func (n *Node) awaited() string {
	if reason := n.membership.waitReason(); reason != "" {
		return reason
	}
	if found := n.health.Health().Problems; len(found) > 0 && n.Map().Epoch == 0 {
		return found[0].String()
	}
	return n.cfg.ID + " is starting: it reads its data"
}

// Ready returns nil if the node has the replicas that it should have, and takes requests for them. So if all nodes are ready, any one
// of them may stop. Otherwise the error gives the reason in one sentence.
func (n *Node) Ready() error {
	if err := n.Starting(); err != nil {
		return err
	}
	if n.draining.Load() {
		return op.Unavailable("%s is stopping", n.cfg.ID)
	}
	if n.AwaitsRestore() {
		return errAwaitsRestore()
	}
	if why := n.unready(); why != "" {
		return op.Unavailable("%s", why)
	}
	for _, id := range n.Map().Replicas(n.cfg.ID) {
		_, out := n.hosting.quarantined(id)
		switch r := n.replicas.member(id); {
		case out && n.health.ProblemOf(id) != "":
			// The group is down, so no replacement will come. If its nodes were not ready, their other groups would get no traffic.
		case out:
			return op.Unavailable("%s", health.Problem{Cause: health.Quarantine, Groups: []uint64{id}, Nodes: []string{n.cfg.ID}})
		case r != nil && r.group.replica.Dormant() != nil && !r.group.replica.Cold(): // the node forwards the group's requests
		case r == nil || !r.reads.upToDate():
			return op.Unavailable("%s", health.Problem{Cause: health.Behind, Groups: []uint64{id}, Nodes: []string{n.cfg.ID}})
		}
	}
	if !n.filled.Load() {
		if groups := health.AwaitedBy(n.cfg.ID, n.Map(), n.meta.Load().replica.Voters()); len(groups) > 0 {
			return op.Unavailable("%s is new, and waits until %s enough replicas", n.cfg.ID, health.GroupsHave(groups))
		}
		n.filled.Store(true)
	}
	return nil
}

// upToDate reports whether the replica has had all that its leader has committed, at some time since its start. If that is not known yet,
// it asks the leader in the background.
func (r *replicaReader) upToDate() bool {
	if r.synced.Load() {
		return true
	}
	if r.group.replica.Leads() {
		r.synced.Store(true)
		return true
	}
	if leader := r.group.servingLeader(); leader != "" && leader != r.group.self && (r.group.replica.Dormant() == nil || r.group.replica.Cold()) {
		r.group.background.StartUnlessRunning(&r.syncing, func() {
			ctx, cancel := context.WithTimeout(r.group.ctx, consensus.ReadTimeout)
			defer cancel()
			if index, err := r.askIndex(ctx, leader); err == nil && r.awaitReached(ctx, index) == nil {
				r.synced.Store(true)
			}
		})
	}
	return false
}

// unready says which group on this node takes no requests, and why. It returns "" if all do.
func (n *Node) unready() string {
	m := n.Map()
	if m.Epoch == 0 {
		return n.awaited()
	}
	for _, id := range m.Replicas(n.cfg.ID) {
		if _, out := n.hosting.quarantined(id); out {
			continue
		}
		switch r := n.replicas.member(id); {
		case r != nil && r.group.replica.Dormant() != nil:
		case r == nil || r.group.replica.Leader() != "" && !r.group.replica.CaughtUp():
			return health.Problem{Cause: health.Behind, Groups: []uint64{id}, Nodes: []string{n.cfg.ID}}.String()
		case r.group.replica.Leader() == "":
			return n.health.Trouble(id)
		}
	}
	return ""
}
