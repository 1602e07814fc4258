package resp

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/roster"
	"github.com/ringraft/ringraft/internal/stream"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/transport/resp/internal/failover"
	"github.com/ringraft/ringraft/transport/resp/internal/keyevents"
	"github.com/ringraft/ringraft/transport/resp/internal/pubsub"
	"github.com/ringraft/ringraft/transport/resp/internal/session"
	"github.com/ringraft/ringraft/transport/resp/internal/topology"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// A server has up to two ports. At the plain one, the node stands for the whole cluster. At the cluster port, it is one master or replica
// of a Redis Cluster. They share everything else. See docs/decisions/0107-cluster-port.md.

// redirectTime is how long a stopping node still answers MOVED. Some clients reload their table only after that, not after a lost connection.
const redirectTime = time.Second

// port is a listener, and the state that only its clients share.
type port struct {
	server    *Server
	defaults  session.Defaults
	accept    stream.Acceptor // without a listener if the port is closed
	keyEvents *keyevents.Notifier

	building sync.Mutex // held while the next view is made
	latest   atomic.Pointer[topology.View]
}

func newPort(s *Server, listener net.Listener, defaults session.Defaults) *port {
	p := &port{server: s, defaults: defaults}
	p.accept.Listener = listener
	p.accept.Places = s.cfg.Places
	p.accept.Logger = s.cfg.Logger
	p.accept.New = func(conn net.Conn) stream.Served { return newConn(p, conn) }
	p.accept.Overflow = p.admitAdmin
	p.accept.Refuse = func(conn net.Conn) {
		s.stats.Rejected.Add(1)
		// If it fails, the client is gone.
		_, _ = conn.Write([]byte("-" + errMaxClients + "\r\n"))
	}
	return p
}

func (s *Server) connectPorts(defaults session.Defaults) {
	events := keyevents.Config{Cluster: s.cfg.Cluster, Broker: s.hub, Memory: s.cfg.Memory, Timeout: s.cfg.CommandTimeout}
	s.plain = newPort(s, s.cfg.Listener, defaults)
	s.plain.keyEvents = keyevents.ForPlainPort(s.ctx, events)
	defaults.ClusterPort = true
	defaults.OrderByKey = true
	s.cluster = newPort(s, s.cfg.ClusterListener, defaults)
	s.cluster.keyEvents = keyevents.ForClusterPort(s.ctx, events, keyevents.Member{
		ID:       s.cfg.Node.ID(),
		View:     s.cluster.view,
		Proposed: func(group, index uint64) bool { return s.member.Proposed(group, index) }, // member may be nil if the port is closed
	})
}

func (s *Server) openPorts() (open []*port) {
	for _, p := range []*port{s.plain, s.cluster} {
		if p.accept.Listener != nil {
			open = append(open, p)
		}
	}
	return open
}

// endPorts calls end for all open ports at the same time.
func (s *Server) endPorts(end func(*stream.Acceptor) error) error {
	ports := s.openPorts()
	errs := make([]error, len(ports))
	var ending sync.WaitGroup
	for i, p := range ports {
		ending.Go(func() { errs[i] = end(&p.accept) })
	}
	ending.Wait()
	return errors.Join(errs...)
}

// awaitRedirects lets the clients of the cluster port learn that other nodes have taken over.
func (s *Server) awaitRedirects(ctx context.Context) {
	if len(s.cluster.accept.Open()) > 0 && len(s.peers.Others()) > 0 {
		tasks.Pause(ctx, redirectTime)
	}
}

func (p *port) conns() (list []*conn) {
	for _, c := range p.accept.Open() {
		list = append(list, c.(*conn))
	}
	return list
}

func (p *port) audience() pubsub.Audience {
	if p.defaults.ClusterPort {
		return pubsub.ClusterClients
	}
	return pubsub.PlainClients
}

// view returns the newest view of a node with a roster. It may be incomplete.
func (p *port) view() *topology.View {
	if v := p.latest.Load(); p.isNewest(v) {
		return v
	}
	p.building.Lock()
	defer p.building.Unlock()
	if !p.isNewest(p.latest.Load()) {
		p.latest.Store(p.newView(p.server.roster.View()))
	}
	return p.latest.Load()
}

func (p *port) isNewest(v *topology.View) bool {
	return v != nil && v.Roster == p.server.roster.View() && v.Map == p.server.cfg.Cluster.Map()
}

func (p *port) newView(known *roster.View) *topology.View {
	return topology.NewView(p.server.cfg.Cluster.Map(), known, p.server.cfg.Node.ID(), p.defaults.ClusterPort)
}

// viewFor returns the complete view of a client's port.
func (s *Server) viewFor(client *session.Session) (*topology.View, error) {
	if client.ClusterPort {
		return s.cluster.completeView()
	}
	return s.plain.completeView()
}

// completeView is view for any node, and for commands that need all slots.
func (p *port) completeView() (v *topology.View, err error) {
	s := p.server
	if err := s.cfg.Node.Starting(); err != nil {
		return nil, wire.Error("LOADING " + err.Error())
	}
	if s.roster == nil {
		v = p.newView(s.survey.Roster(s.ctx, topology.GroupsWithSlots(s.cfg.Cluster.Map())))
	} else {
		s.roster.Refresh()
		v = p.view()
	}
	if !v.Complete() {
		return nil, wire.Error("CLUSTERDOWN this node does not know its own address")
	}
	return v, nil
}

// Disconnect ends the present connections, once their commands are answered. Blocked clients get no reply. It does not wait. Clients may
// connect again.
func (s *Server) Disconnect() { s.failover.Disconnect() }

// failoverClients returns the connections of a port, as package failover sees them.
func (p *port) failoverClients() (clients []*failover.Client) {
	for _, c := range p.conns() {
		clients = append(clients, c.failover)
	}
	return clients
}
