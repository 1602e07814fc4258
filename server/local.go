package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterid"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/shard/storage"
	"github.com/ringraft/ringraft/transport/peer"
)

// localPatience is how long to wait for the start of a [Local] cluster. It takes milliseconds on an
// idle machine.
const localPatience = time.Minute

// localHeartbeat is how long a leader in a [Local] cluster may be silent. Tests run on busy machines, where a healthy
// leader may be silent for more than a second. A stopped node is replaced at once all the same.
const localHeartbeat = 2 * time.Second

// LocalConfig configures a cluster for tests. The zero value is one node.
type LocalConfig struct {
	// Nodes is the number of nodes. Their ids are "n1", "n2" and so on. 0 means 1. A cluster of
	// three still works while one node is stopped.
	Nodes int
	// Groups is the number of groups. 0 means 2.
	Groups int
	// Slots is as in [Config].
	Slots string
	// MemoryCopies is as in [Config].
	MemoryCopies int
	// Compress is as in [Config].
	Compress bool
	// Witness makes the last node a witness, see [Config]. It needs at least three Nodes.
	Witness bool
	// Clock is the clock of all nodes. It decides when records expire. Nil means the system's
	// clock.
	Clock func() int64
	// Logger gets the logs of all nodes. Nil discards them.
	Logger *slog.Logger
}

// Local is a cluster inside the process of a test. Its nodes are real: they elect leaders,
// replicate, and serve clients on loopback ports. Only their disks and the network between them are
// simulated in memory.
type Local struct {
	t      testing.TB
	cfg    LocalConfig
	fabric *peer.Fabric

	mu    sync.Mutex
	nodes []*localNode
}

// localNode is a node that can be stopped and started again.
type localNode struct {
	cfg   Config          // with the ports of the last start
	store *storage.Memory // remains while the node is stopped
	node  *Node           // nil while it is stopped
}

// NewLocal starts a cluster and returns when it takes requests, after some milliseconds. The
// cluster stops at the end of the test. If it cannot start, the test fails. Many clusters may run
// at once.
func NewLocal(t testing.TB, cfg LocalConfig) *Local {
	t.Helper()
	cfg.Nodes, cfg.Groups = cmp.Or(cfg.Nodes, 1), cmp.Or(cfg.Groups, 2)
	c := &Local{t: t, cfg: cfg, fabric: peer.NewFabric()}
	t.Cleanup(c.close)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.formLocked(); err != nil {
		t.Fatalf("start a local cluster: %v", err)
	}
	return c
}

// formLocked makes the nodes members of one cluster, and starts them. So they need not find each
// other first.
func (c *Local) formLocked() error {
	if c.cfg.Witness && c.cfg.Nodes < leastWithWitness {
		return invalid("Nodes", c.cfg.Nodes, "a witness needs two other nodes")
	}
	members := map[string]string{}
	for i := range c.cfg.Nodes {
		store, err := storage.NewMemory(storage.Config{Node: fmt.Sprintf("n%d", i+1)}, nil)
		if err != nil {
			return err
		}
		c.nodes = append(c.nodes, &localNode{store: store, cfg: Config{
			ID: store.Identity().Node, Groups: c.cfg.Groups, Slots: c.cfg.Slots, Heartbeat: localHeartbeat, Redis: anyPort, HTTP: anyPort, Clock: c.cfg.Clock, Logger: c.cfg.Logger,
			MemoryCopies: c.cfg.MemoryCopies, Compress: c.cfg.Compress, Witness: c.cfg.Witness && i == c.cfg.Nodes-1,
		}})
		members[store.Identity().Node] = store.Identity().Incarnation
	}
	for _, n := range c.nodes {
		if err := n.store.Form(clusterid.New("local-"+members["n1"], n.cfg.newClusterHash()), members); err != nil {
			return err
		}
	}
	return c.startLocked((*shard.Node).Ready, c.nodes...)
}

// startLocked starts nodes. It returns when all running nodes are ready, and know the addresses of
// the others for clients.
func (c *Local) startLocked(ready func(*shard.Node) error, nodes ...*localNode) error {
	for _, n := range nodes {
		if err := n.open(c.fabric); err != nil {
			return err
		}
	}
	for _, n := range nodes { // now all of them can reach each other
		n.node.start()
	}
	ctx, cancel := context.WithTimeout(context.Background(), localPatience)
	defer cancel()
	for _, n := range c.runningLocked() {
		if err := n.await(ctx, func() error { return cmp.Or(c.introducedLocked(n), ready(n.shard)) }); err != nil {
			return err
		}
	}
	return nil
}

// open starts the node on its last ports. If another process has taken one of them, it uses other
// ports.
func (n *localNode) open(fabric *peer.Fabric) (err error) {
	n.node, err = open(n.cfg, parts{store: n.store, fabric: fabric})
	if errors.Is(err, syscall.EADDRINUSE) {
		n.cfg.Native, n.cfg.Redis, n.cfg.HTTP = anyPort, anyPort, anyPort
		n.node, err = open(n.cfg, parts{store: n.store, fabric: fabric})
	}
	if err == nil {
		n.cfg.Native, n.cfg.Redis, n.cfg.HTTP = n.node.cfg.Native, n.node.cfg.Redis, n.node.cfg.HTTP
	}
	return err
}

// introducedLocked returns an error while n does not know the address of another node.
func (c *Local) introducedLocked(n *Node) error {
	for _, other := range c.runningLocked() {
		if known, _ := n.shard.Map().Node(other.cfg.ID); known.Native != other.Native() {
			return fmt.Errorf("%s does not know the address of %s yet", n.cfg.ID, other.cfg.ID)
		}
	}
	return nil
}

func (c *Local) runningLocked() []*Node {
	var running []*Node
	for _, n := range c.nodes {
		if n.node != nil {
			running = append(running, n.node)
		}
	}
	return running
}

// Endpoints returns the addresses of all running nodes, for Go clients and the command line.
func (c *Local) Endpoints() []string { return c.addresses((*Node).Native) }

// Redis returns the addresses of all running nodes for Redis clients.
func (c *Local) Redis() []string { return c.addresses((*Node).Redis) }

// HTTP returns the addresses of all running nodes for HTTP clients.
func (c *Local) HTTP() []string { return c.addresses((*Node).HTTP) }

func (c *Local) addresses(of func(*Node) string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []string
	for _, n := range c.runningLocked() {
		all = append(all, of(n))
	}
	return all
}

// Stop stops a node as if its process had died. Its connections break, and other nodes take over.
func (c *Local) Stop(id string) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := c.nodeLocked(id); n.node != nil {
		if err := n.stop(); err != nil {
			c.t.Errorf("stop %s: %v", id, err)
		}
	}
}

// Start starts a stopped node again, with the data that it had. If other nodes run, the node serves
// requests at once, while it catches up.
func (c *Local) Start(id string) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := c.nodeLocked(id); n.node == nil {
		if err := c.startLocked((*shard.Node).Starting, n); err != nil {
			c.t.Fatalf("start %s again: %v", id, err)
		}
	}
}

func (c *Local) nodeLocked(id string) *localNode {
	c.t.Helper()
	i := slices.IndexFunc(c.nodes, func(n *localNode) bool { return n.store.Identity().Node == id })
	if i < 0 {
		c.t.Fatalf("the local cluster has no node %q", id)
	}
	return c.nodes[i]
}

func (n *localNode) stop() error {
	node := n.node
	n.node = nil
	err := node.close(node.kill)
	if errors.Is(err, shard.ErrRemoved) {
		return nil // the test has asked for that
	}
	return err
}

func (c *Local) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	errs := make([]error, len(c.nodes))
	tasks.InParallel(c.nodes, func(i int, n *localNode) {
		if n.node != nil {
			errs[i] = n.stop()
		}
	})
	if err := errors.Join(errs...); err != nil {
		c.t.Errorf("end a local cluster: %v", err)
	}
}
