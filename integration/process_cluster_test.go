package integration

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/testkit/cluster"
	"github.com/ringraft/ringraft/internal/testkit/testhash"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/transport"
)

// liveCluster is a cluster of server processes, driven through the real client.
type liveCluster struct {
	t      *testing.T
	nodes  []*liveNode
	client *client.Client
	tls    *tls.Config // of its clients; nil: there is no TLS
	admin  string      // the directory with the certificate for the command line; "" without TLS
	// thinking is the longest pause that clients add between two steps. It leaves the processors to the nodes.
	thinking time.Duration
}

// liveSlots bounds the clusters that run at once, but for soaks: processes share few cores.
var liveSlots = make(chan struct{}, 2)

// startCluster forms a cluster of n server processes, n1 to nN, with further flags,
// and waits until it serves. Everything is gone when the test ends.
func startCluster(t *testing.T, n int, flags ...string) *liveCluster {
	t.Helper()
	c := newCluster(t, n, flags...)
	c.startAll()
	return c
}

func (c *liveCluster) startAll() {
	c.t.Helper()
	for _, node := range c.nodes {
		node.start()
	}
	c.connect()
}

// makeWitness takes effect at the node's next start.
func (n *liveNode) makeWitness() { n.Args = append(n.Args, "--witness") }

// newCluster is startCluster before the first process starts.
func newCluster(t *testing.T, n int, flags ...string) *liveCluster {
	t.Helper()
	if *soakFlag == 0 {
		liveSlots <- struct{}{}
		t.Cleanup(func() { <-liveSlots })
	}
	c := &liveCluster{t: t}
	nodes, err := cluster.Nodes("", t.TempDir(), cluster.OwnHost(), n, append(commonFlags(), flags...)...)
	if err != nil {
		t.Fatal(err)
	}
	for _, node := range nodes {
		c.nodes = append(c.nodes, &liveNode{Node: *node, t: t})
	}
	if *witnessFlag && n == 3 {
		c.nodes[2].makeWitness()
	}
	t.Cleanup(c.end)
	return c
}

// logFlag makes all process tests run on another log.
var logFlag = flag.String("log", "", "the `KIND` of the nodes' logs on disk: shared or bolt")

func serverArgs(n *liveNode, init string) []string {
	return append(n.ServerArgs(init), commonFlags()...)
}

// commonFlags returns what the flags of the tests ask of every node.
func commonFlags() (args []string) {
	if testhash.Hash() == op.RedisHash {
		args = append(args, "--slots", "redis")
	}
	if *logFlag != "" {
		args = append(args, "--log", *logFlag)
	}
	return args
}

// end ends all processes, and prints their logs if the test failed.
func (c *liveCluster) end() {
	if c.client != nil {
		c.client.Close()
	}
	for _, n := range c.nodes {
		n.end()
		if strings.Contains(n.WholeLog(), "DATA RACE") {
			c.t.Errorf("%s has a data race", n.ID)
		}
	}
	if c.t.Failed() {
		for _, n := range c.nodes {
			c.t.Logf("log of %s:\n%s", n.ID, n.WholeLog())
		}
	}
}

// freeAddresses returns addresses to listen on, which stay free while their node is down.
func freeAddresses(t *testing.T, count int) []string {
	t.Helper()
	list, err := cluster.FreeAddresses(cluster.OwnHost(), count)
	if err != nil {
		t.Fatal(err)
	}
	return list
}

// connect makes the cluster's client once the cluster serves.
func (c *liveCluster) connect() {
	c.t.Helper()
	eventually(c.t, "a client connects", func() (err error) {
		c.client, err = c.dial(client.Config{})
		return err
	})
	c.waitReady()
}

// dial returns another client of the cluster, from all its nodes.
func (c *liveCluster) dial(cfg client.Config) (*client.Client, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	cfg.Endpoints, cfg.TLS = c.endpoints(), cmp.Or(cfg.TLS, c.tls)
	return client.New(ctx, cfg)
}

func (c *liveCluster) endpoints() []string {
	var list []string
	for _, n := range c.nodes {
		list = append(list, n.Native)
	}
	return list
}

// waitReady returns when every group answers a linearizable read.
func (c *liveCluster) waitReady() {
	c.t.Helper()
	eventually(c.t, "all groups answer", func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		m, err := c.client.Map(ctx)
		if err != nil {
			return err
		}
		if m.Epoch == 0 || len(m.Groups) == 0 {
			return errors.New("there is no cluster map")
		}
		for _, g := range m.Groups {
			if _, err := c.client.Exists(ctx, string(keyOf(m, g.ID)), client.At(client.Linearizable)); err != nil {
				return fmt.Errorf("group %d: %w", g.ID, err)
			}
		}
		return nil
	})
}

// waitCaughtUp returns the status once every node is up and all replicas of each
// group stand at the same index.
func (c *liveCluster) waitCaughtUp() []op.NodeStatus {
	c.t.Helper()
	var nodes []op.NodeStatus
	eventually(c.t, "all replicas catch up", func() (err error) {
		if nodes, err = c.status(); err != nil {
			return err
		}
		return caughtUp(nodes, len(c.nodes), min(len(c.nodes), c.clusterMap().Copies))
	})
	return nodes
}

// caughtUp wants a replica of the meta group on each node, and so many copies of the other groups.
func caughtUp(nodes []op.NodeStatus, members, copies int) error {
	applied, replicas := map[uint64]uint64{}, 0
	for _, n := range nodes {
		if n.State != "up" {
			return fmt.Errorf("%s is %s", n.Node, n.State)
		}
		for _, r := range n.Replicas {
			at, known := applied[r.Group]
			if !slices.Contains([]string{"leader", "follower", "reader"}, r.Role) || reached(r) != r.Commit || known && at != reached(r) {
				return fmt.Errorf("%s: %+v", n.Node, r)
			}
			applied[r.Group] = reached(r)
			replicas++
		}
	}
	if len(applied) < 2 || replicas != members+copies*(len(applied)-1) {
		return fmt.Errorf("%d replicas of %d groups on %d nodes", replicas, len(applied), members)
	}
	return nil
}

func (c *liveCluster) status() ([]op.NodeStatus, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	return c.client.Status(ctx)
}

func (c *liveCluster) clusterMap() placement.Map {
	c.t.Helper()
	var m placement.Map
	eventually(c.t, "a node tells the map", func() (err error) {
		m, err = c.client.Map(c.t.Context())
		return err
	})
	return m
}

func (c *liveCluster) node(id string) *liveNode {
	return c.nodes[slices.IndexFunc(c.nodes, func(n *liveNode) bool { return n.ID == id })]
}

// leader returns the node that leads a group, once one does.
func (c *liveCluster) leader(group uint64) *liveNode {
	c.t.Helper()
	var leader *liveNode
	eventually(c.t, fmt.Sprintf("group %d has a leader", group), func() error {
		nodes, err := c.status()
		if err != nil {
			return err
		}
		term := uint64(0)
		for _, n := range nodes {
			for _, r := range n.Replicas {
				if r.Group == group && r.Role == "leader" && r.Term >= term {
					leader, term = c.node(n.Node), r.Term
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

// others returns the nodes without n.
func (c *liveCluster) others(n *liveNode) []*liveNode {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(o *liveNode) bool { return o == n })
}

// connectTo returns a bare connection to one node, which answers for itself alone.
func (c *liveCluster) connectTo(n *liveNode) *transport.Conn {
	c.t.Helper()
	var conn *transport.Conn
	eventually(c.t, n.ID+" takes connections", func() (err error) {
		ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
		defer cancel()
		conn, err = transport.Dial(ctx, n.Native, transport.ConnConfig{})
		return err
	})
	c.t.Cleanup(func() { conn.Close() })
	return conn
}

// set writes a key, which must succeed.
func (c *liveCluster) set(key, value string) {
	c.t.Helper()
	_, err := withMajority(c.t, func() (uint64, error) { return c.client.Set(c.t.Context(), key, []byte(value)) })
	if err != nil {
		c.t.Fatalf("set %q: %v", key, err)
	}
}

// want fails the test unless a linearizable read of key gives value.
func (c *liveCluster) want(key, value string) {
	c.t.Helper()
	v, err := withMajority(c.t, func() (client.Value, error) { return c.client.Get(c.t.Context(), key, client.At(client.Linearizable)) })
	if err != nil || string(v.Bytes) != value {
		c.t.Fatalf("get %q: %q, %v; want %q", key, v.Bytes, err, value)
	}
}

// withMajority repeats a call only while its group refuses for lack of a majority. Nodes that have just returned need a moment to connect.
func withMajority[T any](t *testing.T, call func() (T, error)) (result T, err error) {
	t.Helper()
	eventually(t, "the group has a majority", func() error {
		result, err = call()
		if refusal, _ := errors.AsType[*op.Error](err); refusal.NoMajority() {
			return err
		}
		return nil
	})
	return result, err
}

// eventually returns once probe returns nil, and fails the test if it never does.
func eventually(t *testing.T, what string, probe func() error) {
	t.Helper()
	deadline := time.After(patience)
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		err := probe()
		if err == nil {
			return
		}
		select {
		case <-deadline:
			t.Fatalf("not within %v: %s: %v", patience, what, err)
		case <-t.Context().Done():
			t.Fatalf("%s: %v", what, t.Context().Err())
		case <-tick.C:
		}
	}
}
