package fitness

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/roster"
)

// This file probes the ports at which other nodes serve clients. The roster collects the probes of all nodes, and says which ports are
// blocked. Behind NAT or a network policy, a node may never reach such a port. So only one that it has reached can fail.

const (
	// probedEachWay is how many nodes a node probes on each side of its place in the map.
	probedEachWay = 2
	probeTimeout  = 800 * time.Millisecond
	// A port is not reached after blockedProbes failures in a row.
	blockedProbes = 3
	// unreachedPause is the time between two probes of a port that was never reached.
	unreachedPause = time.Minute
)

// PortProbe returns an address that reaches the same port without a name server. See package portprobe.
type PortProbe func(ctx context.Context, address string) (answered string, err error)

func (probe PortProbe) withTimeout(ctx context.Context, address string) (answered string, err error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return probe(ctx, address)
}

// portWatch probes the ports of other nodes, and notes when its own are blocked.
type portWatch struct {
	self    string
	cluster func() *placement.Map
	view    func() *roster.View
	probe   PortProbe // nil: nothing is probed
	finding finding
	probes  atomic.Pointer[[]roster.Probe]

	ports map[portID]*port // check owns it
}

type portID struct {
	node    string
	kind    roster.Port
	address string
}

// port is the state of one address.
type port struct {
	portID
	peer     string // the address of the node's peer port
	reached  bool   // ever
	answered string // by the last probe, or ""
	failures int    // in a row
	err      string // of the last of the first blockedProbes
	probed   time.Time
}

// check probes all ports once. It reports whether their state has changed.
func (w *portWatch) check(ctx context.Context) (changed bool) {
	if w.probe == nil {
		return false
	}
	ports := w.openPorts()
	tasks.InParallel(ports, func(_ int, p *port) { p.check(ctx, w.probe) })
	var probes []roster.Probe
	for _, p := range ports {
		if p.reached {
			probes = append(probes, roster.Probe{Node: p.node, Port: p.kind, Error: p.err})
		}
	}
	changed = !slices.Equal(probes, w.current())
	w.probes.Store(&probes)
	return changed
}

func (w *portWatch) current() []roster.Probe {
	if probes := w.probes.Load(); probes != nil {
		return *probes
	}
	return nil
}

// openPorts returns the ports that should answer now. It forgets the failures of nodes that are away.
func (w *portWatch) openPorts() (open []*port) {
	known := map[portID]*port{}
	members := w.view().Members
	for _, node := range probedBy(w.self, w.cluster().Nodes) {
		m := members[node.ID]
		for kind, address := range []string{roster.RedisPort: m.Redis, roster.ClusterPort: m.RedisCluster, roster.NativePort: node.Native} {
			id := portID{node.ID, roster.Port(kind), address}
			p := cmp.Or(w.ports[id], &port{portID: id})
			p.peer = node.Peer
			known[id] = p
			if address != "" && m.Ready && !m.Down && !node.Witness {
				open = append(open, p)
			} else {
				*p = port{portID: id, reached: p.reached}
			}
		}
	}
	w.ports = known
	return open
}

// probedBy returns the nodes next to one. So the cost of a node does not grow with the cluster.
func probedBy(self string, nodes []placement.Node) (probed []placement.Node) {
	own := slices.IndexFunc(nodes, func(n placement.Node) bool { return n.ID == self })
	for i, node := range nodes {
		apart := max(i-own, own-i)
		if own >= 0 && i != own && min(apart, len(nodes)-apart) <= probedEachWay {
			probed = append(probed, node)
		}
	}
	return probed
}

func (p *port) check(ctx context.Context, probe PortProbe) {
	if !p.reached && p.failures >= blockedProbes && time.Since(p.probed) < unreachedPause {
		return
	}
	p.probed = time.Now()
	answered, err := probe.withTimeout(ctx, cmp.Or(p.answered, p.address))
	p.answered = answered
	if err == nil {
		p.reached = true
		p.failures = 0
		p.err = ""
		return
	}
	if p.reached && p.err == "" && !p.pathWorks(ctx, probe) {
		p.failures = 0
		return
	}
	p.failures++
	if p.failures == blockedProbes {
		p.err = err.Error()
	}
}

// pathWorks reports whether a probe reaches the node's peer port. If not, the link is slow, lossy or cut, and says nothing of this port.
func (p *port) pathWorks(ctx context.Context, probe PortProbe) bool {
	_, err := probe.withTimeout(ctx, p.peer)
	return err == nil
}

// noteOwn takes this node as the roster has it.
func (w *portWatch) noteOwn(own roster.Member) {
	for kind, err := range own.Blocked {
		if err != "" {
			w.finding.raise(clusterop.BlockedPort, fmt.Sprintf("other nodes cannot reach its %s: %s", roster.Port(kind), err))
			return
		}
	}
	w.finding.relieve()
}
