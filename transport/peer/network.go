package peer

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	secured "github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/sys/dial"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

var (
	// errClosed means that the [Network], or the transport of a replica, is closed.
	errClosed = errors.New("the network between nodes is closed")

	// errUnreachable means that a request was certainly not handled: there is no connection to the
	// node, or the node refused the request unread. Packages that do not import this one can
	// recognize it by its method NotHandled.
	errUnreachable error = notHandledError("not delivered")

	errNotMember    = errors.New("this node and the other one are not members of the same cluster")
	errSelfChanged  = errors.New("this node has joined a cluster and reconnects")
	errMoved        = errors.New("the node has another address")
	errTooManyConns = errors.New("too many connections of members")
)

type notHandledError string

func (e notHandledError) Error() string { return string(e) }

// NotHandled reports that the request had no effect.
func (e notHandledError) NotHandled() bool { return true }

// Network is the part of a node that talks to other nodes. Any goroutine may call its methods.
type Network struct {
	cfg    Config
	log    *slog.Logger
	ctx    context.Context // ended by Close
	stop   context.CancelCauseFunc
	wg     sync.WaitGroup // all goroutines but those of inbound calls, which their connection owns
	noise  limiter        // log lines that strangers cause
	alarms limiter        // log lines about members that are not who they were

	dialer    *dial.Dialer
	tls       *secured.TLS // nil: connections are plain
	strangers strangers
	room      *room
	process   uint64 // the number of this one, never 0
	processes processes
	traffic   traffic

	calls    chan struct{}  // a token per running call
	workers  *tasks.Workers // handle the calls
	accepted chan struct{}  // per accepted connection of a member
	sending  chan struct{}  // per outgoing snapshot
	taking   chan struct{}  // per incoming snapshot

	mu       sync.RWMutex
	self     Identity
	closed   bool
	conns    map[net.Conn]struct{} // all that are open, in either direction
	links    map[string]*link      // by node
	quiets   map[string]*stream    // by node: the last quiet connection that it has opened
	replicas map[raft.ServerID]*replica
}

// New starts to listen. The caller must call Close, which also closes cfg.Listener, unless New
// returns an error.
func New(cfg Config) (*Network, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	n := &Network{
		cfg:      cfg,
		log:      cfg.Logger,
		room:     newRoom(cfg),
		calls:    make(chan struct{}, cfg.MaxCalls),
		accepted: make(chan struct{}, cfg.MaxConns),
		sending:  make(chan struct{}, cfg.maxSnapshots),
		taking:   make(chan struct{}, cmp.Or(int(cfg.MaxArriving), cfg.maxSnapshots)),
		self:     cfg.Self,
		conns:    make(map[net.Conn]struct{}),
		links:    make(map[string]*link),
		quiets:   make(map[string]*stream),
		replicas: make(map[raft.ServerID]*replica),
	}
	if n.dialer = dial.New(); cfg.dial == nil {
		n.cfg.dial = n.dialer.DialContext
	}
	if cfg.Certs != nil {
		n.tls = &secured.TLS{Config: cfg.Certs.Peers(), Logger: n.log, Trust: cfg.Certs}
	}
	n.process = rand.Uint64() | 1
	n.processes = processes{silence: cfg.silenceTimeout / 2, byNode: map[string]*process{}}
	n.strangers.limit = cfg.MaxConns
	n.ctx, n.stop = context.WithCancelCause(context.Background())
	n.workers = tasks.NewWorkers(n.ctx)
	n.wg.Go(n.accept)
	return n, nil
}

// Close closes all connections, fails all requests in flight, and waits for all goroutines and
// running calls. It may be called again.
func (n *Network) Close() error {
	n.mu.Lock()
	n.closed = true
	n.mu.Unlock()
	n.stop(errClosed)
	err := n.cfg.Listener.Close()
	n.dropAll()
	n.wg.Wait()
	n.dialer.Close()
	n.room.memory.Close()
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// SetSelf changes the identity of this node, once it belongs to a cluster. It closes all
// connections, so that they shake hands again. Requests in flight fail.
func (n *Network) SetSelf(self Identity) error {
	if err := self.validate(); err != nil {
		return err
	}
	n.mu.Lock()
	n.self = self
	n.mu.Unlock()
	n.log.Info("reconnecting to the other nodes", "reason", errSelfChanged)
	n.dropAll()
	return nil
}

// Transport returns the transport of a replica on this node. id is node/group/generation, and is
// also its address. From now on messages for the replica are accepted. Raft closes the transport at
// its shutdown. That ends only this replica's traffic. A second call with the same id closes the
// first transport.
//
// check sees every message and answer from another node before Raft does, and may change it.
// If it returns an error, Raft does not get the message. Several goroutines call check, and other
// replicas' messages wait for it. nil accepts all messages.
func (n *Network) Transport(id raft.ServerID, check func(from string, message any) error) Transport {
	if check == nil {
		check = func(string, any) error { return nil }
	}
	r := newReplica(n, id, check)
	n.mu.Lock()
	before, closed := n.replicas[id], n.closed
	if !closed {
		n.replicas[id] = r
		n.wg.Go(r.answer)
	}
	n.mu.Unlock()
	if before != nil {
		before.stop(errClosed)
	}
	if closed {
		r.stop(errClosed)
	}
	return r
}

// Reachable reports whether there is a connection to the node as a member, and something has arrived on it
// within half of silenceTimeout. A pause of this process does not count.
func (n *Network) Reachable(node string) bool {
	s, _ := n.connectionTo(node)
	return s != nil && s.stream.member && s.stream.expired.Load() < readWaits/2
}

// Refusal returns why a node refuses connections of this one, in its own words, or "".
func (n *Network) Refusal(node string) string {
	_, err := n.connectionTo(node)
	if refused, ok := errors.AsType[*refusedError](err); ok {
		return refused.told
	}
	return ""
}

// Expired reports whether there is no connection to a node because the time of its certificate is over.
func (n *Network) Expired(node string) bool {
	_, err := n.connectionTo(node)
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	return ok && invalid.Reason == x509.Expired && invalid.Cert.NotAfter.Before(time.Now())
}

// connectionTo returns the connection to a node, or why there is none. Both are nil until the first attempt to connect has ended.
func (n *Network) connectionTo(node string) (*outbound, error) {
	n.mu.RLock()
	l := n.links[node]
	n.mu.RUnlock()
	if l == nil {
		return nil, nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.conn, l.lastErr
}

// tellDeparture reports that a node has gone, or is back. It reports nothing once the Network is
// closed, because then the connections end for another reason.
func (n *Network) tellDeparture(node string, gone bool) {
	if n.ctx.Err() == nil {
		n.cfg.Departed(node, gone)
	}
}

// StartElection makes the replica id of this node a candidate at once, as if its leader had asked
// for that: without a pre-vote, and with the votes of replicas that still know a leader. Raft does
// so even if the replica is the leader.
func (n *Network) StartElection(id raft.ServerID) error {
	r, err := n.own(id)
	if err != nil {
		return err
	}
	_, err = r.prompt(&raft.TimeoutNowRequest{RPCHeader: r.header()})
	return err
}

// AwaitHandled returns once Raft has handled every message that had arrived for the replica id of
// this node, or with the error of ctx. The replica must have had a leader.
func (n *Network) AwaitHandled(ctx context.Context, id raft.ServerID) error {
	r, err := n.own(id)
	if err != nil {
		return err
	}
	// Raft answers an append of term 0, and ignores it otherwise.
	handled, err := r.prompt(&raft.AppendEntriesRequest{RPCHeader: r.header()})
	if err != nil {
		return err
	}
	select {
	case <-handled:
		return nil
	case <-r.ctx.Done():
		return errClosed
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// StartLogAfter tells that the log of the replica id of this node starts after a snapshot, which
// ends with this entry. The next entries are then passed to Raft as if they began the log.
// Otherwise Raft would look for the entry in a log that may not have it, or may have another one
// there.
func (n *Network) StartLogAfter(id raft.ServerID, index, term uint64) {
	if r, err := n.own(id); err == nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.base = entryID{index, term}
	}
}

func (n *Network) own(id raft.ServerID) (*replica, error) {
	if r := n.replica([]byte(id)); r != nil {
		return r, nil
	}
	return nil, fmt.Errorf("peer: no replica %q here", id)
}

func (n *Network) identity() Identity {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.self
}

// forget removes a link that ends. The next message to its node starts another one.
func (n *Network) forget(l *link) {
	n.processes.forget(l.node)
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.links, l.node)
}

// link returns the link to a node. The first call starts it.
func (n *Network) link(node string) (*link, error) {
	n.mu.RLock()
	l, closed := n.links[node], n.closed
	n.mu.RUnlock()
	if closed {
		return nil, errClosed
	}
	if l != nil {
		return l, nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		return nil, errClosed
	}
	if l = n.links[node]; l == nil {
		l = newLink(n, node)
		n.links[node] = l
		n.wg.Go(l.run)
	}
	return l, nil
}

// replica returns the replica with this id, or nil if it is not on this node.
func (n *Network) replica(id []byte) *replica {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.replicas[raft.ServerID(id)]
}

func (n *Network) removeReplica(r *replica) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.replicas[r.id] == r {
		delete(n.replicas, r.id)
	}
}

// track registers a connection, so that Close and SetSelf close it. Call it before the handshake:
// then no connection survives that was made under another identity.
func (n *Network) track(c net.Conn) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		_ = c.Close()
		return errClosed
	}
	n.conns[c] = struct{}{}
	return nil
}

// drop closes a connection, and forgets it.
func (n *Network) drop(c net.Conn) {
	n.mu.Lock()
	delete(n.conns, c)
	n.mu.Unlock()
	_ = c.Close() // its end is what was wanted
}

func (n *Network) dropAll() {
	n.mu.Lock()
	conns := n.conns
	n.conns = make(map[net.Conn]struct{})
	for _, l := range n.links {
		l.quiet = 0
	}
	n.mu.Unlock()
	n.cfg.Leaving()
	for c := range conns {
		if s, isStream := c.(*stream); isStream {
			s.sayFarewell()
		}
		_ = c.Close() // its owner sees the end and drops it
	}
}
