package livecluster

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/memory/sizing"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/transport"
)

// Cluster is a cluster of server processes, driven through the real client.
type Cluster struct {
	T      *testing.T
	Nodes  []*Node
	Client *client.Client
	TLS    *tls.Config // of its clients; nil: there is no TLS
	Admin  string      // the directory with the certificate for the command line; "" without TLS
	// Thinking is the longest pause that clients add between two steps. It leaves the processors to the nodes.
	Thinking time.Duration
}

// running bounds the clusters that run at once, but for soaks: processes share few cores.
var running = make(chan struct{}, 2)

// WaitForTurn returns when the test may run a cluster. The turn ends with the test. [New] calls it, so only a test that starts
// processes in another way needs it.
func WaitForTurn(t *testing.T) {
	running <- struct{}{}
	t.Cleanup(func() { <-running })
}

// Start forms a cluster of n server processes, n1 to nN, with further flags,
// and waits until it serves. Everything is gone when the test ends.
func Start(t *testing.T, n int, flags ...string) *Cluster {
	t.Helper()
	c := New(t, n, flags...)
	c.StartAll()
	return c
}

func (c *Cluster) StartAll() {
	c.T.Helper()
	for _, node := range c.Nodes {
		node.Start()
	}
	c.Connect()
}

// MakeWitness takes effect at the node's next start.
func (n *Node) MakeWitness() { n.Args = append(n.Args, "--witness") }

// New is Start before the first process starts.
func New(t *testing.T, n int, flags ...string) *Cluster {
	t.Helper()
	if *suite.SoakFlag == 0 {
		WaitForTurn(t)
	}
	c := &Cluster{T: t}
	nodes, err := cluster.Nodes("", dataRoot(t, flags), cluster.OwnHost(), n, append(commonFlags(), flags...)...)
	if err != nil {
		t.Fatal(err)
	}
	for _, node := range nodes {
		c.Nodes = append(c.Nodes, &Node{Node: *node, T: t})
	}
	if *suite.WitnessFlag && n == 3 {
		c.Nodes[2].MakeWitness()
	}
	t.Cleanup(c.End)
	return c
}

// dataRoot returns the directory for the nodes' files. It is on a disk for nodes with --memory: files in memory would take most of that.
func dataRoot(t *testing.T, flags []string) string {
	t.Helper()
	if !slices.Contains(flags, "--memory") || sizing.MemoryVolume(os.TempDir()) == 0 {
		return t.TempDir()
	}
	dir, err := os.MkdirTemp("/var/tmp", "ringraft-test-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// ServerArgs returns the arguments that start a node with the members in init.
func ServerArgs(n *Node, init string) []string {
	return append(n.ServerArgs(init), commonFlags()...)
}

// commonFlags returns what the flags of the tests ask of every node.
func commonFlags() (args []string) {
	if testhash.Hash() == op.RedisHash {
		args = append(args, "--slots", "redis")
	}
	if *suite.LogFlag != "" {
		args = append(args, "--log", *suite.LogFlag)
	}
	return args
}

// End ends all processes, and prints their logs if the test failed.
func (c *Cluster) End() {
	if c.Client != nil {
		c.Client.Close()
	}
	for _, n := range c.Nodes {
		n.End()
		if strings.Contains(n.WholeLog(), "DATA RACE") {
			c.T.Errorf("%s has a data race", n.ID)
		}
	}
	if c.T.Failed() {
		for _, n := range c.Nodes {
			c.T.Logf("log of %s:\n%s", n.ID, n.WholeLog())
		}
	}
}

// FreeAddresses returns addresses to listen on, which stay free while their node is down.
func FreeAddresses(t *testing.T, count int) []string {
	t.Helper()
	list, err := cluster.FreeAddresses(cluster.OwnHost(), count)
	if err != nil {
		t.Fatal(err)
	}
	return list
}

// Connect makes the cluster's client once the cluster serves.
func (c *Cluster) Connect() {
	c.T.Helper()
	suite.Eventually(c.T, "a client connects", func() (err error) {
		c.Client, err = c.Dial(client.Config{})
		return err
	})
	c.WaitReady()
}

// Dial returns another client of the cluster, from all its nodes.
func (c *Cluster) Dial(cfg client.Config) (*client.Client, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	cfg.Endpoints, cfg.TLS = c.Endpoints(), cmp.Or(cfg.TLS, c.TLS)
	return client.New(ctx, cfg)
}

func (c *Cluster) Endpoints() []string {
	var list []string
	for _, n := range c.Nodes {
		list = append(list, n.Native)
	}
	return list
}

// WaitReady returns when every group answers a linearizable read.
func (c *Cluster) WaitReady() {
	c.T.Helper()
	suite.Eventually(c.T, "all groups answer", func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		m, err := c.Client.Map(ctx)
		if err != nil {
			return err
		}
		if m.Epoch == 0 || len(m.Groups) == 0 {
			return errors.New("there is no cluster map")
		}
		for _, g := range m.Groups {
			if _, err := c.Client.Exists(ctx, string(workload.KeyOf(m, g.ID)), client.At(client.Linearizable)); err != nil {
				return fmt.Errorf("group %d: %w", g.ID, err)
			}
		}
		return nil
	})
}

// WaitCaughtUp returns the status once every node is up and all replicas of each
// group stand at the same index.
func (c *Cluster) WaitCaughtUp() []clusterop.NodeStatus {
	c.T.Helper()
	var nodes []clusterop.NodeStatus
	suite.Eventually(c.T, "all replicas catch up", func() (err error) {
		nodes, err = c.Status()
		if err != nil {
			return err
		}
		return CaughtUp(nodes, len(c.Nodes), min(len(c.Nodes), c.ClusterMap().Copies))
	})
	return nodes
}

// CaughtUp wants a replica of the meta group on each node, and so many copies of the other groups.
func CaughtUp(nodes []clusterop.NodeStatus, members, copies int) error {
	applied, replicas := map[uint64]uint64{}, 0
	for _, n := range nodes {
		if n.State != "up" {
			return fmt.Errorf("%s is %s", n.Node, n.State)
		}
		for _, r := range n.Replicas {
			at, known := applied[r.Group]
			if !slices.Contains([]string{"leader", "follower", "reader"}, r.Role) || Reached(r) != r.Commit || known && at != Reached(r) {
				return fmt.Errorf("%s: %+v", n.Node, r)
			}
			applied[r.Group] = Reached(r)
			replicas++
		}
	}
	if len(applied) < 2 || replicas != members+copies*(len(applied)-1) {
		return fmt.Errorf("%d replicas of %d groups on %d nodes", replicas, len(applied), members)
	}
	return nil
}

func (c *Cluster) Status() ([]clusterop.NodeStatus, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	return direct.Of(c.Client).Status(ctx)
}

func (c *Cluster) ClusterMap() placement.Map {
	c.T.Helper()
	var m placement.Map
	suite.Eventually(c.T, "a node tells the map", func() (err error) {
		m, err = c.Client.Map(c.T.Context())
		return err
	})
	return m
}

func (c *Cluster) Node(id string) *Node {
	return c.Nodes[slices.IndexFunc(c.Nodes, func(n *Node) bool { return n.ID == id })]
}

// Leader returns the node that leads a group, once one does.
func (c *Cluster) Leader(group uint64) *Node {
	c.T.Helper()
	var leader *Node
	suite.Eventually(c.T, fmt.Sprintf("group %d has a leader", group), func() error {
		nodes, err := c.Status()
		if err != nil {
			return err
		}
		term := uint64(0)
		for _, n := range nodes {
			for _, r := range n.Replicas {
				if r.Group == group && r.Role == "leader" && r.Term >= term {
					leader, term = c.Node(n.Node), r.Term
				}
			}
		}
		if leader == nil {
			return errors.New("nobody leads")
		}
		return nil
	})
	return leader
}

// Others returns the nodes without n.
func (c *Cluster) Others(n *Node) []*Node {
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(o *Node) bool { return o == n })
}

// ConnectTo returns a bare connection to one node, which answers for itself alone.
func (c *Cluster) ConnectTo(n *Node) *transport.Conn {
	c.T.Helper()
	var conn *transport.Conn
	suite.Eventually(c.T, n.ID+" takes connections", func() (err error) {
		ctx, cancel := context.WithTimeout(c.T.Context(), 5*time.Second)
		defer cancel()
		conn, err = transport.Dial(ctx, n.Native, transport.ConnConfig{})
		return err
	})
	c.T.Cleanup(func() { conn.Close() })
	return conn
}

// Set writes a key, which must succeed.
func (c *Cluster) Set(key, value string) {
	c.T.Helper()
	_, err := withMajority(c.T, func() (uint64, error) { return c.Client.Set(c.T.Context(), key, []byte(value)) })
	if err != nil {
		c.T.Fatalf("set %q: %v", key, err)
	}
}

// Want fails the test unless a linearizable read of key gives value.
func (c *Cluster) Want(key, value string) {
	c.T.Helper()
	v, err := withMajority(c.T, func() (client.Value, error) { return c.Client.Get(c.T.Context(), key, client.At(client.Linearizable)) })
	if err != nil || string(v.Bytes) != value {
		c.T.Fatalf("get %q: %q, %v; want %q", key, v.Bytes, err, value)
	}
}

// withMajority repeats a call only while its group refuses for lack of a majority. Nodes that have just returned need a moment to connect.
func withMajority[T any](t *testing.T, call func() (T, error)) (result T, err error) {
	t.Helper()
	suite.Eventually(t, "the group has a majority", func() error {
		result, err = call()
		if refusal, _ := errors.AsType[*op.Error](err); refusal.NoMajority() {
			return err
		}
		return nil
	})
	return result, err
}

// SetUntilDone writes a key that is the caller's alone, again and again until the
// write is acknowledged. A single attempt may wait for a node that is gone.
func (c *Cluster) SetUntilDone(ctx context.Context, key string, value []byte) error {
	deadline := time.Now().Add(suite.Timeout)
	for {
		err := c.SetOnce(ctx, key, value)
		again := errors.Is(err, client.ErrUnknownOutcome) || errors.Is(err, client.ErrUnavailable)
		if !again || ctx.Err() != nil || time.Now().After(deadline) {
			return err
		}
	}
}

func (c *Cluster) SetOnce(ctx context.Context, key string, value []byte) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second+time.Duration(len(value))*time.Microsecond) // a busy disk
	defer cancel()
	_, err := c.Client.Set(ctx, key, value)
	return err
}

// WantEqualDigests fails the test unless all replicas of each group, which stand at
// the same index, are in the same state.
func WantEqualDigests(t *testing.T, nodes []clusterop.NodeStatus) {
	t.Helper()
	first := map[uint64]clusterop.ReplicaStatus{}
	for _, n := range nodes {
		for _, r := range n.Replicas {
			if r.Cold {
				continue
			}
			want, known := first[r.Group]
			if known && (r.Digest != want.Digest || r.Keys != want.Keys || r.Bytes != want.Bytes) {
				t.Errorf("group %d on %s: %+v; another replica: %+v", r.Group, n.Node, r, want)
			}
			first[r.Group] = r
		}
	}
}

// Reached returns the index that a replica has applied, or would have if it were warm.
func Reached(r clusterop.ReplicaStatus) uint64 { return max(r.Applied, r.Stored) }

// GroupOf returns the group of a key.
func (c *Cluster) GroupOf(key []byte) uint64 {
	m := c.ClusterMap()
	return m.GroupOf(m.SlotOf(key))
}
