package simcluster

import (
	"bufio"
	"log/slog"
	"net"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/server/resp"
)

// Front is a listener of a node for Redis clients, in memory.
type Front struct {
	Conns chan net.Conn
	Ended chan struct{}

	ClusterPorts []*Front
}

func newSimFront() *Front {
	return &Front{Conns: make(chan net.Conn), Ended: make(chan struct{})}
}

func (l *Front) Accept() (net.Conn, error) {
	select {
	case c := <-l.Conns:
		return c, nil
	case <-l.Ended:
		return nil, net.ErrClosed
	}
}
func (l *Front) Close() error   { close(l.Ended); return nil }
func (l *Front) Addr() net.Addr { return &net.UnixAddr{Name: "memory"} }

// Dial returns nil if the front has ended.
func (l *Front) Dial() *redisconn.Conn {
	near, far := net.Pipe()
	select {
	case l.Conns <- far:
		return &redisconn.Conn{Socket: near, In: bufio.NewReader(near)}
	case <-l.Ended:
		return nil
	}
}

// ServeRedis starts the front of a running node, which ends with the node.
func (c *Cluster) ServeRedis(id string) *Front {
	s := c.Nodes[id]
	l := newSimFront()
	l.ClusterPorts = []*Front{newSimFront()}
	s.Node.Front().Roster().Refresh()
	listeners := []net.Listener{l.ClusterPorts[0]}
	for range len(s.Node.Front().Roster().View().Members[id].Ports) - 1 {
		port := newSimFront()
		l.ClusterPorts = append(l.ClusterPorts, port)
		listeners = append(listeners, port)
	}
	cfg := resp.ServerConfig{
		Listener: l, ClusterListeners: listeners,
		Cluster: s.Caller, Node: s.Node.Front(), Replicas: s.Node.Replicas(), Logger: slog.New(slog.DiscardHandler),
	}
	if c.TuneFront != nil {
		c.TuneFront(s.Node, &cfg)
	}
	front, err := resp.NewServer(cfg)
	if err != nil {
		c.T.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- front.Serve() }()
	s.Ending = func() {
		if err := front.Close(); err != nil {
			c.T.Errorf("close the front of %s: %v", id, err)
		}
		<-served
	}
	return l
}
