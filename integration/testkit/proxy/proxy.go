// Package proxy stands between Go clients and a cluster in tests. It loses answers, or gives others.
package proxy

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/transport"
)

// Fault is what happens to a request instead of the ordinary.
type Fault struct {
	Err   *op.Error                 // answer this, and do nothing
	Cut   bool                      // do it, and cut the client's connections in place of an answer
	Mute  bool                      // do it, and never answer
	Delay time.Duration             // do it, and answer so much later
	Edit  func(op.Result) op.Result // do it, and answer what this makes of the answer
}

// Cluster is a local cluster whose Go clients meet faults. Clients of other kinds do not.
type Cluster struct {
	*server.Local
	t       testing.TB
	proxies []*proxy      // of n1, n2 and so on
	slots   placement.Map // to find the owner of a key

	endpointOf map[string]string // the address of each node's proxy, by the node's own

	ahead atomic.Int64 // ms; see Advance

	mu        sync.Mutex
	intercept func(node string, req op.Request) *Fault
	served    map[op.Code]int
}

// Start starts a cluster, which ends with the test.
func Start(t testing.TB, cfg server.LocalConfig) *Cluster {
	t.Helper()
	c := &Cluster{t: t, served: map[op.Code]int{}, endpointOf: map[string]string{}}
	cfg.Clock = func() int64 { return time.Now().UnixMilli() + c.ahead.Load() }
	cfg.Slots = cmp.Or(cfg.Slots, testhash.Hash().String())
	c.Local = server.NewLocal(t, cfg)
	for _, address := range c.Local.Endpoints() {
		c.proxies = append(c.proxies, c.startProxy(address))
	}
	for i, address := range c.Local.Endpoints() {
		c.endpointOf[address] = c.Endpoints()[i]
	}
	c.slots = c.Map()
	for i, p := range c.proxies {
		p.node = c.slots.Nodes[i].ID
	}
	return c
}

// Endpoints returns where Go clients find the nodes.
func (c *Cluster) Endpoints() []string {
	var all []string
	for _, p := range c.proxies {
		all = append(all, p.conns.Addr().String())
	}
	return all
}

// Intercept has f look at every request from now on; what it returns, if not nil, is the request's
// fault. It is called for several requests at once. Nil ends that.
func (c *Cluster) Intercept(f func(node string, req op.Request) *Fault) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.intercept = f
}

// LoseAnswers cuts the connections in place of every nth answer, from now on.
func (c *Cluster) LoseAnswers(n int64) {
	var requests atomic.Int64
	c.Intercept(func(string, op.Request) *Fault {
		if requests.Add(1)%n == 0 {
			return &Fault{Cut: true}
		}
		return nil
	})
}

// Advance moves the clocks of all nodes on.
func (c *Cluster) Advance(d time.Duration) { c.ahead.Add(d.Milliseconds()) }

// Lead makes node the leader of group, if its replica can be that now.
func (c *Cluster) Lead(group uint64, node string) {
	c.Do(c.t.Context(), op.Request{Op: clusterop.Transfer{Group: group, To: node}})
}

// Served returns how many requests of an operation were done, faults or not.
func (c *Cluster) Served(code op.Code) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.served[code]
}

// Map returns the cluster map, with the proxies as the nodes' addresses.
func (c *Cluster) Map() placement.Map {
	c.t.Helper()
	res := c.Do(c.t.Context(), op.Request{Op: clusterop.ClusterMap{}})
	if res.Err != nil {
		c.t.Fatal(res.Err)
	}
	var m placement.Map
	if err := op.DecodeDetail(res.Detail, &m); err != nil {
		c.t.Fatal(err)
	}
	return m
}

// GroupOf returns the group that owns key.
func (c *Cluster) GroupOf(key string) uint64 { return c.slots.GroupOf(c.slots.SlotOf([]byte(key))) }

// Do has the cluster answer a request without faults.
func (c *Cluster) Do(ctx context.Context, req op.Request) op.Result {
	var res op.Result
	for _, p := range c.proxies {
		if res = p.forward(ctx, req); res.Err.Next() != op.AskElsewhere {
			return res
		}
	}
	return res
}

func (c *Cluster) fault(node string, req op.Request) *Fault {
	c.mu.Lock()
	intercept := c.intercept
	c.mu.Unlock()
	if intercept == nil {
		return nil
	}
	return intercept(node, req)
}

// proxy is a node as Go clients see it.
type proxy struct {
	cluster *Cluster
	node    string
	conn    *transport.Conn // to the node
	conns   *listener       // of clients
	ctx     context.Context // ends with the test
	serving sync.WaitGroup
}

func (c *Cluster) startProxy(address string) *proxy {
	c.t.Helper()
	p := &proxy{cluster: c}
	var stop context.CancelFunc
	p.ctx, stop = context.WithCancel(context.Background())
	conn, err := transport.Dial(p.ctx, address, transport.ConnConfig{})
	if err != nil {
		c.t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		c.t.Fatal(err)
	}
	p.conn, p.conns = conn, &listener{Listener: l}
	s, err := transport.NewServer(transport.ServerConfig{
		Listener: p.conns, Handler: p, Logger: slog.New(slog.DiscardHandler), DrainTimeout: time.Millisecond,
	})
	if err != nil {
		c.t.Fatal(err)
	}
	p.serving.Go(func() { _ = s.Serve() }) // ended by Close
	c.t.Cleanup(func() {
		stop()
		p.conns.cut(p.conns.count()) // nobody hears a goodbye
		_ = s.Close()                // nothing is left that could fail
		p.serving.Wait()
		conn.Close()
	})
	return p
}

// Serve hands a request on, with its fault.
func (p *proxy) Serve(req op.Request, reply op.Replier) {
	accepted := p.conns.count() // first: the test may go on, and connect again, once it knows of the request
	f := cmp.Or(p.cluster.fault(p.node, req), &Fault{})
	if f.Err != nil {
		reply.Reply(op.Fail(f.Err))
		return
	}
	p.serving.Go(func() {
		res := p.forward(p.ctx, req)
		switch {
		case f.Mute:
			return
		case f.Cut:
			p.conns.cut(accepted)
			return
		case f.Edit != nil:
			res = f.Edit(res)
		case f.Delay > 0:
			select {
			case <-time.After(f.Delay):
			case <-p.ctx.Done():
			}
		}
		reply.Reply(res)
	})
}

// forward has the node answer. In a cluster map it puts the proxies in the place of the nodes.
func (p *proxy) forward(ctx context.Context, req op.Request) op.Result {
	res, err := p.conn.Do(ctx, &req)
	if err != nil {
		return op.Fail(op.UnknownOutcome("%v", err))
	}
	if res.Err != nil {
		return res
	}
	p.cluster.mu.Lock()
	p.cluster.served[req.Op.Code()]++
	p.cluster.mu.Unlock()
	var m placement.Map
	if req.Op.Code() == op.CodeMap && op.DecodeDetail(res.Detail, &m) == nil && m.Epoch > 0 {
		for i, n := range m.Nodes {
			m.Nodes[i].Native = p.cluster.endpointOf[n.Native]
		}
		res.Detail = op.EncodeDetail(m)
	}
	return res
}

// listener remembers the connections that it has accepted, to cut them.
type listener struct {
	net.Listener
	mu    sync.Mutex
	conns []net.Conn
}

func (l *listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err == nil {
		l.mu.Lock()
		l.conns = append(l.conns, conn)
		l.mu.Unlock()
	}
	return conn, err
}

func (l *listener) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.conns)
}

// cut closes the first n connections: later ones are none of the fault's.
func (l *listener) cut(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, conn := range l.conns[:n] {
		_ = conn.Close() // it may be closed already
	}
}
