package shard

import "github.com/ringraft/ringraft/op"

// Starting returns why the node takes no requests yet, or nil. While a node reads its data, the
// other nodes serve requests.
func (n *Node) Starting() error {
	if n.started.Load() {
		return nil
	}
	if n.meta.Load() != nil && n.Map().Epoch >= max(n.joined, 1) && (len(n.Map().Nodes) > 1 || n.unready() == "") {
		n.started.Store(true)
		return nil
	}
	return op.Unavailable("%s", n.awaited())
}

// awaited says what a starting node is waiting for.
func (n *Node) awaited() string {
	if found := n.health.now.Load().Problems; len(found) > 0 && n.Map().Epoch == 0 {
		return found[0].String()
	}
	return n.cfg.ID + " is starting: it reads its data"
}

// Ready returns nil if the node takes requests for all groups that it holds. Otherwise the error
// gives the reason in one sentence.
func (n *Node) Ready() error {
	if err := n.Starting(); err != nil {
		return err
	}
	if n.draining.Load() {
		return op.Unavailable("%s is stopping", n.cfg.ID)
	}
	if why := n.unready(); why != "" {
		return op.Unavailable("%s", why)
	}
	return nil
}

// unready says which group on this node takes no requests, and why. It returns "" if all do.
func (n *Node) unready() string {
	m := n.Map()
	if m.Epoch == 0 {
		return n.awaited()
	}
	for _, id := range m.Replicas(n.cfg.ID) {
		if _, out := n.quarantined(id); out {
			continue
		}
		switch g := n.group(id); {
		case g == nil || g.replica.Leader() != "" && !g.replica.CaughtUp():
			return Problem{Behind, []uint64{id}, []string{n.cfg.ID}}.String()
		case g.replica.Leader() == "":
			return n.health.trouble(id)
		}
	}
	return ""
}
