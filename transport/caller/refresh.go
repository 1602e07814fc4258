package caller

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/placement"
)

// refreshSoon asks for a newer map, and does not wait for it.
func (n *connections) refreshSoon() { n.refreshes.Send() }

// refresh gets a newer map when somebody asks for it, at most once per Backoff.Max.
func (n *connections) refresh() {
	c, failing := n.caller, false
	for {
		select {
		case <-n.refreshes:
		case <-c.ctx.Done():
			return
		}
		err := n.refreshOnce()
		if err != nil && !failing && c.ctx.Err() == nil {
			n.cfg.Logger.Warn("the cluster map cannot be refreshed; check whether the nodes run", "epoch", c.Map().Epoch, "err", err)
		}
		failing = err != nil
		c.Sleep(c.ctx, n.cfg.Backoff.Max)
	}
}

// refreshOnce asks the nodes of the map for a newer one, until one has it. If some nodes do not
// answer, it also asks the endpoints.
func (n *connections) refreshOnce() error {
	t := n.caller.table.Load()
	answered := false
	for _, at := range t.meta.replicas {
		m, err := n.askForMap(at, t.cluster.Epoch)
		if err != nil {
			continue
		}
		answered = true
		if m.Epoch > t.cluster.Epoch && m.Cluster == n.cluster {
			n.caller.install(m)
			return nil
		}
	}
	if answered {
		n.seekAtEndpoints(t)
		return nil
	}
	found, err := n.findNode(n.caller.ctx)
	if err == nil {
		n.adopt(found)
	}
	return err
}

func (n *connections) askForMap(at node, epoch uint64) (placement.Map, error) {
	ctx, cancel := context.WithTimeout(n.caller.ctx, n.cfg.DialTimeout)
	defer cancel()
	p := at.(*pool)
	if p.isSilent() {
		return placement.Map{}, errSilent(p.id, nil)
	}
	conn, err := p.take(ctx)
	if err != nil {
		return placement.Map{}, err
	}
	return fetchMap(ctx, conn, epoch)
}

// seekAtEndpoints looks for unreachable nodes at the endpoints, since their addresses in the map
// may not work from here. It skips endpoints that are in the map, and those of connected nodes.
func (n *connections) seekAtEndpoints(t *table) {
	if !slices.ContainsFunc(slices.Collect(maps.Values(t.nodes)), node.lost) {
		return
	}
	for _, address := range n.cfg.Endpoints {
		if p, known := t.nodes[n.foundAt[address]].(*pool); t.hasAddress(address) || known && p.connected() {
			continue
		}
		if found, err := n.greetAt(n.caller.ctx, address); err == nil { // if not, the pool's error stands
			n.adopt(found)
		}
	}
}

// adopt uses the map of a node that was found, and the connection to it.
func (n *connections) adopt(found greeted) {
	n.foundAt[found.address] = found.node
	n.caller.install(found.cluster)
	if p, known := n.caller.table.Load().nodes[found.node].(*pool); !known || !p.adopt(found.conn, found.relays) {
		found.conn.Close()
	}
	t := n.caller.table.Load()
	for _, at := range t.cluster.Nodes {
		p := t.nodes[at.ID].(*pool)
		if slices.Contains(found.overtaken, at.Native) && !p.connected() {
			p.suspect(0)
		}
	}
}

// fetchMap returns the node's map if it is newer than epoch, or the zero map.
func fetchMap(ctx context.Context, c Conn, epoch uint64) (placement.Map, error) {
	res, err := Ask(ctx, c, clusterop.ClusterMap{Epoch: epoch})
	if err != nil {
		return placement.Map{}, err
	}
	return decodeMap(res.Detail)
}

func decodeMap(detail []byte) (m placement.Map, err error) {
	if len(detail) == 0 {
		return m, nil
	}
	if err := op.DecodeDetail(detail, &m); err != nil {
		return m, fmt.Errorf("the cluster map cannot be read: %w", err)
	}
	if err := m.Check(); err != nil {
		return m, fmt.Errorf("the cluster map is not valid: %w", err)
	}
	return m, nil
}

// FetchMap asks a node for the cluster map, and uses it from then on. Do not change the map.
func (c *Caller) FetchMap(ctx context.Context) (placement.Map, error) {
	res := c.do(ctx, clusterop.ClusterMap{}, Options{})
	if res.Err != nil {
		return placement.Map{}, res.Err
	}
	m, err := decodeMap(res.Detail)
	if err == nil {
		c.install(m)
	}
	return m, err
}

// checkLevel fetches the map again, and returns an error if the cluster is still too old for this version's operations on keys.
// Operations on the cluster are allowed, so that an operator can inspect and upgrade it.
func (c *Caller) checkLevel(ctx context.Context) *op.Error {
	if _, err := c.FetchMap(ctx); err != nil {
		return failure(err)
	}
	if m := c.Map(); m.IsTooOld() {
		return op.Invalid("feature level", "is %d, and this client needs %d: run ringraft cluster upgrade with release 1.5 or a later one on all nodes",
			m.FeatureLevel, compat.Oldest)
	}
	return nil
}
