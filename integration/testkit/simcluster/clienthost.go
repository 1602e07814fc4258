package simcluster

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/transport"
)

// This file connects real Go clients to the nodes' native ports, over paths that can break. clientconn.go carries the bytes.

// PathFault is what is wrong between a client's host and a node. The zero value is a sound path.
type PathFault struct {
	DropsRequests bool          // the client's packets are lost. TCP sends them again once the path works
	DropsAnswers  bool          // the same for the node's packets
	Refuses       bool          // connections are reset, and new ones are refused
	Loss          float64       // the share of packets that must be sent again
	Delay         time.Duration // each way
	// With Down, the drops last for that time, pause for Up, and so on.
	Down, Up time.Duration
}

// Cut drops all packets of a path.
var Cut = PathFault{DropsRequests: true, DropsAnswers: true}

// direction is one way of a path.
type direction bool

const (
	toNode   direction = true
	toClient direction = false
)

// ClientHost is the machine of some Go clients. Any goroutine may use it, except for [ClientHost.Serve].
type ClientHost struct {
	cluster *Cluster
	pumps   sync.WaitGroup

	mu     sync.Mutex
	random *rand.Rand
	paths  map[string]*clientPath // by node
}

// clientPath is guarded by its host's lock.
type clientPath struct {
	port    *Front
	fault   PathFault
	since   time.Time     // of the fault
	changed chan struct{} // closed when the fault is replaced
	conns   map[*clientConn]bool
}

// NewClientHost returns a host with a sound path to each running node. Call it after [Cluster.ServeRedis], if the test needs both.
func (c *Cluster) NewClientHost() *ClientHost {
	h := &ClientHost{cluster: c, random: rand.New(rand.NewPCG(1, 1)), paths: map[string]*clientPath{}}
	for id, s := range c.Nodes {
		h.paths[id] = &clientPath{changed: make(chan struct{}), conns: map[*clientConn]bool{}}
		if s.Node != nil {
			h.Serve(id)
		}
	}
	c.T.Cleanup(h.close)
	return h
}

// Serve opens the native port of a node that has been started again. The port ends with the node.
func (h *ClientHost) Serve(id string) {
	s := h.cluster.Nodes[id]
	port := newSimFront()
	server, err := transport.NewServer(transport.ServerConfig{
		Listener: port, Handler: s.Node.Front(), Users: s.Node.Users(), Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		h.cluster.T.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- server.Serve() }()
	endOthers := s.Ending
	s.Ending = func() {
		if err := server.Close(); err != nil {
			h.cluster.T.Errorf("close the native port of %s: %v", id, err)
		}
		<-served
		if endOthers != nil {
			endOthers()
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.paths[id].port = port
}

// Connect returns a client on this host, which ends with the test. Without endpoints in cfg, it has those of all first members.
func (h *ClientHost) Connect(cfg client.Config) *client.Client {
	t := h.cluster.T
	t.Helper()
	cfg.Dial = h.dial
	if cfg.Endpoints == nil {
		for _, m := range h.cluster.Init {
			cfg.Endpoints = append(cfg.Endpoints, Endpoint(m.ID))
		}
	}
	c, err := client.New(t.Context(), cfg)
	if err != nil {
		t.Fatalf("connect a client: %v", err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

const nativeSuffix = ":native"

// Endpoint returns the address of a node's native port.
func Endpoint(id string) string { return id + nativeSuffix }

// Break replaces the fault of the path to a node.
func (h *ClientHost) Break(id string, fault PathFault) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := h.paths[id]
	p.fault = fault
	p.since = time.Now()
	close(p.changed)
	p.changed = make(chan struct{})
	if fault.Refuses {
		p.resetLocked()
	}
}

// Heal makes the path to a node sound.
func (h *ClientHost) Heal(id string) { h.Break(id, PathFault{}) }

func (p *clientPath) resetLocked() {
	for c := range p.conns {
		c.reset()
	}
}

func (h *ClientHost) close() {
	h.mu.Lock()
	for _, p := range h.paths {
		p.resetLocked()
	}
	h.mu.Unlock()
	h.pumps.Wait()
}

func (h *ClientHost) dial(ctx context.Context, _, address string) (net.Conn, error) {
	p := h.paths[strings.TrimSuffix(address, nativeSuffix)]
	for _, way := range []direction{toNode, toClient} { // the handshake of TCP
		if err := h.travel(ctx, p, way, time.Now()); err != nil {
			return nil, err
		}
	}
	h.mu.Lock()
	port, refuses := p.port, p.fault.Refuses
	h.mu.Unlock()
	if port == nil || refuses {
		return nil, syscall.ECONNREFUSED
	}
	conn, far := h.newConn(p)
	select {
	case port.Conns <- far:
		return conn, nil
	case <-port.Ended:
		conn.reset()
		return nil, syscall.ECONNREFUSED
	}
}

// retransmitTime is the shortest time after which Linux sends a lost packet again. It doubles with each further loss.
const retransmitTime = 200 * time.Millisecond

// travel waits until a packet arrives that was sent at a time.
func (h *ClientHost) travel(ctx context.Context, p *clientPath, way direction, sent time.Time) error {
	due := sent.Add(h.transitTime(p))
	for {
		dropping, changed := h.dropping(p, way)
		wait := max(time.Until(due), dropping)
		if wait <= 0 {
			return nil
		}
		select {
		case <-time.After(wait):
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (h *ClientHost) transitTime(p *clientPath) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	transit := p.fault.Delay
	for again := retransmitTime; h.random.Float64() < p.fault.Loss && again < time.Minute; again *= 2 {
		transit += again
	}
	return transit
}

// dropping returns for how long a path still drops packets, unless its fault changes before.
func (h *ClientHost) dropping(p *clientPath, way direction) (_ time.Duration, changed <-chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f := p.fault
	drops := way == toNode && f.DropsRequests || way == toClient && f.DropsAnswers
	switch {
	case !drops:
		return 0, p.changed
	case f.Down == 0:
		return time.Hour, p.changed
	}
	return max(f.Down-time.Since(p.since)%(f.Down+f.Up), 0), p.changed
}
