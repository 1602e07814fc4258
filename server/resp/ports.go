package resp

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/resp/internal/admin"
	"github.com/ringraft/ringraft/server/resp/internal/failover"
	"github.com/ringraft/ringraft/server/resp/internal/keyevents"
	"github.com/ringraft/ringraft/server/resp/internal/pubsub"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/topology"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/caller"
)

// A server has two kinds of ports. At the plain one, the node stands for the whole cluster. At each cluster port, it is one master or replica
// of a Redis Cluster. They share everything else. See docs/decisions/0107-cluster-port.md.

// redirectTime is how long a stopping node still answers MOVED. Some clients reload their table only after that, not after a lost connection.
const redirectTime = time.Second

// port is a listener, and the state that only its clients share.
type port struct {
	server    *Server
	defaults  session.Defaults
	accept    stream.Acceptor // without a listener if the port is closed
	keyEvents *keyevents.Notifier
	figures   *admin.Figures // its own in a range, and otherwise those of the node

	building sync.Mutex // held while the next view is made
	latest   atomic.Pointer[topology.View]
}

// ports is some ports of a server.
type ports []*port

func newPort(s *Server, listener net.Listener, defaults session.Defaults) *port {
	p := &port{server: s, defaults: defaults, figures: &s.figures}
	p.accept.Listener = listener
	p.accept.Places = s.cfg.Places
	p.accept.Logger = s.cfg.Logger
	p.accept.New = func(conn net.Conn) stream.Served { return newConn(p, conn) }
	p.accept.Overflow = p.admitAdmin
	p.accept.Refuse = func(conn net.Conn) {
		p.figures.Stats.Rejected.Add(1)
		// If it fails, the client is gone.
		_, _ = conn.Write([]byte("-" + errMaxClients + "\r\n"))
	}
	return p
}

func (s *Server) connectPorts(defaults session.Defaults) {
	events := keyevents.Config{
		Cluster: s.cfg.Cluster, Broker: s.hub, Lease: s.eventLease, Memory: s.cfg.Memory, Timeout: s.cfg.CommandTimeout, Barriers: new(caller.Seen),
	}
	s.plain = newPort(s, s.cfg.Listener, defaults)
	s.plain.keyEvents = keyevents.ForPlainPort(s.ctx, events)
	defaults.ClusterPort = true
	defaults.OrderByKey = true
	for index, listener := range s.cfg.ClusterListeners {
		defaults.PortIndex = index
		p := newPort(s, listener, defaults)
		if len(s.cfg.ClusterListeners) > 1 {
			p.figures = &admin.Figures{Stats: s.stats.NewPort(), Census: &session.Census{Node: &s.census}, Connections: p.accept.Len, Groups: p.groups}
		}
		p.keyEvents = keyevents.ForClusterPort(s.ctx, events, keyevents.Member{Port: p.name(), View: p.view, Proposed: s.cfg.Node.Proposed})
		s.cluster = append(s.cluster, p)
	}
}

func (s *Server) openPorts() ports {
	if s.plain.accept.Listener == nil {
		return s.cluster
	}
	return append(ports{s.plain}, s.cluster...)
}

// endPorts calls end for all open ports at the same time.
func (s *Server) endPorts(end func(*stream.Acceptor) error) error {
	ports := s.openPorts()
	errs := make([]error, len(ports))
	tasks.InParallel(ports, func(i int, p *port) { errs[i] = end(&p.accept) })
	return errors.Join(errs...)
}

// awaitRedirects lets the clients of the cluster port learn that other nodes have taken over.
func (s *Server) awaitRedirects(ctx context.Context) {
	if len(s.cluster.conns()) > 0 && len(s.peers.Others()) > 0 {
		tasks.Pause(ctx, redirectTime)
	}
}

func (all ports) conns() (list []*conn) {
	for _, p := range all {
		for _, c := range p.accept.Open() {
			list = append(list, c.(*conn))
		}
	}
	return list
}

func (p *port) inRange() bool { return p.defaults.ClusterPort && len(p.server.cluster) > 1 }

// groups returns those whose replicas on this node have the port.
func (p *port) groups() []uint64 { return p.view().Hosted() }

// allFigures returns those of the node, and of each port of a range.
func (s *Server) allFigures() []*admin.Figures {
	all := []*admin.Figures{&s.figures}
	for _, p := range s.cluster {
		if p.inRange() {
			all = append(all, p.figures)
		}
	}
	return all
}

func (p *port) name() topology.Port {
	return topology.Port{Node: p.server.cfg.Node.ID(), Cluster: p.defaults.ClusterPort, Index: p.defaults.PortIndex}
}

// clusterAudience returns the subscribers at the cluster port of a slot's replica.
func (s *Server) clusterAudience(slot uint16) pubsub.Audience {
	if len(s.cluster) < 2 {
		return pubsub.ClusterClients(0)
	}
	table := s.roster.View().Members[s.cfg.Node.ID()].Ports
	return pubsub.ClusterClients(table.IndexOf(s.cfg.Cluster.Map().GroupOf(slot)))
}

func (p *port) audience() pubsub.Audience {
	if p.defaults.ClusterPort {
		return pubsub.ClusterClients(p.defaults.PortIndex)
	}
	return pubsub.PlainClients
}

// view returns the newest view. It may be incomplete.
func (p *port) view() *topology.View {
	if v := p.latest.Load(); p.isNewest(v) {
		return v
	}
	p.building.Lock()
	defer p.building.Unlock()
	if !p.isNewest(p.latest.Load()) {
		p.latest.Store(topology.NewView(p.server.cfg.Cluster.Map(), p.server.roster.View(), p.name()))
	}
	return p.latest.Load()
}

func (p *port) isNewest(v *topology.View) bool {
	return v != nil && v.Roster == p.server.roster.View() && v.Map == p.server.cfg.Cluster.Map()
}

// viewFor returns the complete view of a client's port.
func (s *Server) viewFor(client *session.Session) (*topology.View, error) {
	if client.ClusterPort {
		return s.cluster[client.PortIndex].completeView()
	}
	return s.plain.completeView()
}

// completeView is view for commands that need all slots.
func (p *port) completeView() (*topology.View, error) {
	s := p.server
	if err := s.cfg.Node.Starting(); err != nil {
		return nil, wire.Error("LOADING " + err.Error())
	}
	if p.defaults.ClusterPort {
		s.roster.AwaitFirstCards(s.serving) // until then, this node would name itself as the master of all its groups
	}
	s.roster.Refresh()
	v := p.view()
	if !v.Complete() {
		return nil, wire.Error("CLUSTERDOWN this node does not know its own address")
	}
	return v, nil
}

// failoverClients returns the connections as package failover sees them.
func (all ports) failoverClients() (clients []*failover.Client) {
	for _, c := range all.conns() {
		clients = append(clients, c.failover)
	}
	return clients
}
