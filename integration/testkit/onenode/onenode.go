// Package onenode runs a node in memory for tests of the fronts, and of their way to the cluster.
// These work within a node, and do what a node refuses to clients. Tests of clients use
// server.NewLocal.
package onenode

import (
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterid"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/shard/storage"
	"github.com/ringraft/ringraft/transport/peer"
)

// Node is the only node of its cluster, which has four groups.
type Node struct {
	*shard.Front
	Shard   *shard.Node
	t       testing.TB
	store   *storage.Memory
	network *peer.Network
	ahead   atomic.Int64 // ms; see Advance
}

// New returns a node that ends with the test, and that serves nothing before Start.
func New(t testing.TB) *Node {
	t.Helper()
	n := &Node{t: t}
	if err := n.open(); err != nil {
		t.Fatalf("open a node: %v", err)
	}
	return n
}

func (n *Node) open() error {
	store, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
	if err != nil {
		return err
	}
	n.store = store
	self := peer.Identity{Cluster: clusterid.New("c", testhash.Hash()), Node: "n1", Incarnation: store.Identity().Incarnation}
	if err := store.Form(self.Cluster, map[string]string{self.Node: self.Incarnation}); err != nil {
		return err
	}
	if n.network, err = peer.NewFabric().Network(peer.Config{Self: self}); err != nil {
		return err
	}
	n.Shard, err = shard.New(shard.Config{
		ID: self.Node, Native: "127.0.0.1:7401", Redis: "127.0.0.1:6379", Peer: "n1", Store: store,
		MaxMemoryPolicy: "volatile-allstrings-lru", // a full node then both evicts and refuses
		Clock:           func() int64 { return time.Now().UnixMilli() + n.ahead.Load() },
	})
	if err != nil {
		return err
	}
	n.Front = n.Shard.Front()
	n.t.Cleanup(func() {
		if err := errors.Join(n.Shard.Close(), n.network.Close(), store.Close()); err != nil {
			n.t.Errorf("end a node: %v", err)
		}
	})
	return nil
}

// Start starts the node, and returns once it takes requests. do is its way to the cluster. Values have op.DefaultMaxValue bytes at most,
// so that tests reach that limit quickly, and before those of the protocols.
func (n *Node) Start(do shard.Do) {
	n.t.Helper()
	if err := n.Shard.Start(context.Background(), peers{n.network}, do); err != nil {
		n.t.Fatalf("start a node: %v", err)
	}
	for !n.serves() {
		select {
		case err := <-n.Shard.Failed():
			n.t.Fatal(err)
		case <-time.After(time.Millisecond):
		}
	}
	limit := clusterop.SetConfig{Name: "max-value-bytes", Value: strconv.Itoa(op.DefaultMaxValue)}
	if err := n.Do(op.Request{Op: limit}).Err; err != nil {
		n.t.Fatalf("lower max-value-bytes: %v", err)
	}
}

// serves reports whether the node leads all groups, and has confirmed its users. A node that is ready may still be at that.
func (n *Node) serves() bool {
	if n.Shard.Ready() != nil || n.Users().IsStale() {
		return false
	}
	led := map[uint64]bool{}
	for i := 0; len(led) < len(n.Map().Groups); i++ {
		key := strconv.Itoa(i)
		if n.Do(op.Request{Op: op.Get{Key: []byte(key)}, Level: op.Linearizable}).Err != nil {
			return false
		}
		led[n.GroupOf(key)] = true
	}
	return true
}

// peers is a network on which nobody else is.
type peers struct{ *peer.Network }

func (peers) Join(string) {}

// Advance moves the node's clock on.
func (n *Node) Advance(d time.Duration) { n.ahead.Add(d.Milliseconds()) }

// Logged returns how many bytes the node has logged.
func (n *Node) Logged() int64 { return n.store.Logged() }

// GroupOf returns the group that owns key.
func (n *Node) GroupOf(key string) uint64 {
	m := n.Map()
	return m.GroupOf(m.SlotOf([]byte(key)))
}

// Do answers a request and waits for that.
func (n *Node) Do(req op.Request) op.Result {
	answer := make(copied, 1)
	req.Raw = op.AppendCommand(nil, req.Command())
	n.Answer(req, answer)
	return <-answer
}

// copied is a Replier that keeps the result, but for its memory.
type copied chan op.Result

func (c copied) Reply(res op.Result) {
	own, err := op.DecodeResult(res.AppendTo(nil))
	if err != nil {
		panic(err) // it was just encoded
	}
	c <- own
}
