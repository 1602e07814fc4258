package simcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/priority"
	"github.com/ringraft/ringraft/server/resp"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/shard/clustertime"
	"github.com/ringraft/ringraft/shard/storage"
	callerpkg "github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/peer"
)

// Cluster is a cluster in one process: real nodes, real Raft, the real peer
// protocol, over a network and storage in memory. It runs inside testing/synctest,
// so that time costs nothing.
type Cluster struct {
	T      *testing.T
	Fabric *peer.Fabric
	Init   []shard.Member
	Nodes  map[string]*Node
	known  sync.Map // the nodes that were started, for any goroutine
	Groups int
	Logs   *slog.Logger
	Tune   func(*shard.Config) // nil: the configuration as it is
	Late   LateParts
	Lag    atomic.Pointer[func(request []byte)] // is called before a node handles a call; nil: nothing

	blockedPorts sync.Map // see BlockPort

	TuneFront func(*shard.Node, *resp.ServerConfig) // nil: the configuration as it is
}

// Node is a node that can be stopped and started again with what it stored.
type Node struct {
	ID       string
	Store    *storage.Memory
	Wrap     func(shard.Store) shard.Store // nil: the store as it is
	Init     []shard.Member                // nil: the cluster's
	Join     []string                      // the nodes whose cluster it joins
	Address  string                        // at its next start; "": its id
	Clock    func() int64                  // nil: the cluster time
	Skew     atomic.Int64                  // ns by which its system clock is ahead
	Fault    atomic.Pointer[func(what string) error]
	Stall    chan string // what hangs, once the watchdog has noticed
	Witness  bool        // at its next start
	priority priority.Setting
	mu       sync.Mutex
	Node     *shard.Node // nil while the node is stopped; changed under mu
	Net      *peer.Network
	Calls    atomic.Int64                     // that other nodes have got from it
	Inside   atomic.Pointer[callerpkg.Caller] // the same as caller, for any goroutine; nil while the node is stopped
	// Caller asks the cluster from within the node.
	Caller *callerpkg.Caller
	// Ending is called before the node stops; nil: nothing
	Ending func()
}

// Running returns the node, or nil while it is stopped. Any goroutine may call it.
func (s *Node) Running() *shard.Node {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Node
}

func (s *Node) setRunning(node *shard.Node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Node = node
}

// write is called before each write to the node's logs and stable stores.
func (s *Node) write(what string) error {
	if fault := s.Fault.Load(); fault != nil {
		return (*fault)(what)
	}
	return nil
}

// simPeers makes a peer.Network what a node needs.
type simPeers struct {
	*peer.Network
	store shard.Store
}

func (p simPeers) Join(cluster string) {
	id := p.store.Identity()
	if err := p.SetSelf(peer.Identity{Cluster: cluster, Node: id.Node, Incarnation: id.Incarnation}); err != nil {
		panic(err)
	}
}

// New forms a cluster of n nodes, n1 to nN, and waits until every group
// has a leader that answers.
func New(t *testing.T, n, groups int) *Cluster {
	c := NewUnformed(t, n, groups)
	c.Form()
	return c
}

// NewUnformed returns a cluster of which no node has been started.
func NewUnformed(t *testing.T, n, groups int) *Cluster {
	c := &Cluster{T: t, Fabric: peer.NewFabric(), Nodes: map[string]*Node{}, Groups: groups, Logs: testLogger(t)}
	for i := range n {
		id := fmt.Sprintf("n%d", i+1)
		c.Init = append(c.Init, shard.Member{ID: id, Peer: id})
	}
	for _, m := range c.Init {
		c.Nodes[m.ID] = NewNode(t, m.ID)
	}
	if *suite.WitnessFlag && n >= 3 {
		c.Nodes["n3"].Witness = true
	}
	t.Cleanup(c.Stop)
	return c
}

// NewNode returns a node with an empty data directory.
func NewNode(t *testing.T, id string) *Node {
	s := &Node{ID: id, Stall: make(chan string, 1)}
	s.Wipe(t)
	return s
}

// Wipe gives a stopped node an empty data directory.
func (s *Node) Wipe(t *testing.T) {
	onStall := func(what string, _ time.Time) {
		select {
		case s.Stall <- what:
		default:
		}
	}
	var err error
	s.Store, err = storage.NewMemory(storage.Config{Node: s.ID, OnStall: onStall}, s.write)
	if err != nil {
		t.Fatal(err)
	}
}

// Form starts all nodes and waits until every group has a leader that answers.
func (c *Cluster) Form() {
	c.T.Helper()
	started := make(chan error, len(c.Init))
	for _, m := range c.Init {
		go func() { started <- c.Start(m.ID) }()
	}
	for range c.Init {
		if err := <-started; err != nil {
			c.T.Fatal(err)
		}
	}
	c.WaitReady()
}

func testLogger(t *testing.T) *slog.Logger {
	level := slog.LevelError
	if testing.Verbose() {
		level = slog.LevelInfo
	}
	return slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: level}))
}

// Start runs a node with what its store holds.
func (c *Cluster) Start(id string) error {
	s := c.Nodes[id]
	c.known.Store(id, s)
	store := shard.Store(s.Store)
	if s.Wrap != nil {
		store = s.Wrap(store)
	}
	init := c.Init
	if s.Init != nil {
		init = s.Init
	}
	address := cmp.Or(s.Address, id)
	logs := c.Logs.With("node", id)
	if s.Join != nil {
		init = nil
	}
	cfg := shard.Config{
		Hash: testhash.Hash(),
		Join: s.Join, ID: s.ID, Native: Endpoint(id), Peer: address, Store: store, Init: init,
		Groups: c.Groups, Replicas: 3, Logger: logs, Clock: s.Clock, Witness: s.Witness, Priority: &s.priority, ProbePort: c.probePort,
	}
	if c.Tune != nil {
		c.Tune(&cfg)
	}
	if cfg.MaxMemoryPolicy == "" && !cfg.Cache {
		cfg.MaxMemoryPolicy = "volatile-allstrings-lru" // a full group then both evicts and refuses
	}
	node, err := shard.New(cfg)
	if err != nil {
		return err
	}
	self := peer.Identity{Cluster: store.Identity().Cluster, Node: address, Incarnation: store.Identity().Incarnation}
	net, err := c.Fabric.Network(peer.Config{
		Self: self, Address: node.PeerHandler().Address, Logger: logs, Departed: node.PeerHandler().Departed, Leaving: node.PeerHandler().DropLeases, Farewell: node.PeerHandler().Farewell, MaxCalls: shard.MaxCalls + shard.MaxWaitingCalls,
		Verify: func(remote peer.Identity) error { return node.PeerHandler().Verify(remote.Node, remote.Incarnation) },
		Handle: func(ctx context.Context, from peer.From, request []byte) ([]byte, error) {
			if caller, ok := c.known.Load(from.Node); ok {
				caller.(*Node).Calls.Add(1)
			}
			if lag := c.Lag.Load(); lag != nil {
				(*lag)(request)
			}
			return node.PeerHandler().HandleCall(ctx, shard.Caller{Node: from.Node, Incarnation: from.Incarnation, Member: from.Member, Origin: from.Origin}, request)
		},
	})
	if err != nil {
		return err
	}
	if address != s.ID { // the fabric has taken the name for the address
		simPeers{net, store}.Join(self.Cluster)
	}
	s.Net, s.Caller = net, callerpkg.Within(node.Front(), 5*time.Second)
	s.setRunning(node)
	s.Inside.Store(s.Caller)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	ctx = clustertime.WithSystemClock(ctx, func() time.Time { return time.Now().Add(time.Duration(s.Skew.Load())) })
	return node.Start(ctx, simPeers{net, store}, c.Late.wrap(s.Caller.DoPart))
}

// Halt stops a node: its network at once, as if it had died, then the rest.
func (c *Cluster) Halt(id string) {
	s := c.Nodes[id]
	if s.Ending != nil {
		s.Ending()
		s.Ending = nil
	}
	s.Inside.Store(nil)
	if err := s.Net.Close(); err != nil {
		c.T.Errorf("close network of %s: %v", id, err)
	}
	if err := errors.Join(s.Caller.Close(), s.Node.Close()); err != nil {
		c.T.Errorf("close %s: %v", id, err)
	}
	if err := s.Store.Close(); err != nil {
		c.T.Errorf("close store of %s: %v", id, err)
	}
	s.setRunning(nil)
}

func (c *Cluster) Restart(id string) {
	c.T.Helper()
	if err := c.Start(id); err != nil {
		c.T.Fatalf("restart %s: %v", id, err)
	}
}

func (c *Cluster) Stop() {
	for id, s := range c.Nodes {
		if s.Node != nil {
			c.Halt(id)
		}
	}
}

// WaitReady returns when every group answers a linearizable read.
func (c *Cluster) WaitReady() {
	c.T.Helper()
	deadline := time.Now().Add(time.Minute)
	for time.Now().Before(deadline) {
		if c.ready() {
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
	c.T.Fatal("the cluster is not ready after a minute")
}

func (c *Cluster) ready() bool {
	m := c.ClusterMap()
	if m.Epoch == 0 {
		return false
	}
	ready := true
	for _, g := range m.Groups {
		_, err := c.Try(op.Stat{Key: workload.KeyOf(m, g.ID)}, op.Linearizable)
		ready = ready && err == nil
	}
	return ready
}

// ClusterMap returns the newest map that a running node has.
func (c *Cluster) ClusterMap() placement.Map {
	var newest placement.Map
	for _, s := range c.Nodes {
		if s.Node != nil {
			if m := s.Node.Map(); m.Epoch > newest.Epoch {
				newest = m
			}
		}
	}
	return newest
}
