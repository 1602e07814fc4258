package shard

import (
	"context"
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/peercall"
	"github.com/ringraft/ringraft/shard/storage"
	"github.com/ringraft/ringraft/transport/peer"
)

// oneWayPeers is a network in which a node reaches the others, but not they it: its
// Raft instances hear nothing. n3 leads the meta group.
type oneWayPeers struct {
	consensus.Network // without any other node
	unmeasured

	proposed []meta.Command
	asked    []string
	done     func()
}

// unmeasured links have no figures.
type unmeasured struct{}

func (unmeasured) Link(node string) clusterop.Link           { return clusterop.Link{To: node} }
func (unmeasured) Test(context.Context, string, int64) int64 { return 0 }
func (unmeasured) Traffic() (sent, received int64)           { return 0, 0 }

func (p *oneWayPeers) CallAt(context.Context, string, []byte) ([]byte, error) {
	return nil, errors.New("nobody is there")
}
func (p *oneWayPeers) Refusal(string) string      { return "" }
func (p *oneWayPeers) Reachable(node string) bool { return node != "n4" }
func (p *oneWayPeers) Expired(string) bool        { return false }
func (p *oneWayPeers) Join(string)                {}
func (p *oneWayPeers) Quiet(string) uint64        { return 0 }

func (p *oneWayPeers) Call(_ context.Context, node string, request []byte) ([]byte, error) {
	if peercall.Kind(request[0]) != peercall.Propose {
		return nil, peercall.ErrNotMember
	}
	p.asked = append(p.asked, node)
	if node != "n3" {
		return op.EncodeDetail(meta.Failed(op.Unavailable("this node does not lead the meta group"))), nil
	}
	var c meta.Command
	if err := op.DecodeDetail(request[1:], &c); err != nil {
		return nil, err
	}
	p.proposed = append(p.proposed, c)
	p.done()
	return op.EncodeDetail(meta.Result{Epoch: 2}), nil
}

func TestNodeWithANewAddressMakesItKnownBeforeTheLeaderReachesIt(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		store, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		members := map[string]string{"n1": store.Identity().Incarnation, "n2": "b", "n3": "c", "n4": "d"}
		var nodes []placement.Node
		for _, id := range slices.Sorted(maps.Keys(members)) {
			nodes = append(nodes, placement.Node{ID: id, Incarnation: members[id], Native: id + ":1", Peer: id + ":2"})
		}
		m, err := placement.New("c", nodes, 1, 3, placement.Settings{})
		if err != nil {
			t.Fatal(err)
		}
		if err := store.Form("c", members); err != nil {
			t.Fatal(err)
		}
		if err := saveMap(store, m); err != nil {
			t.Fatal(err)
		}

		n, err := New(Config{ID: "n1", Native: "n1:1", Peer: "moved:2", Store: store})
		if err != nil {
			t.Fatal(err)
		}
		ctx, done := context.WithTimeout(t.Context(), time.Minute)
		alone, err := peer.NewFabric().Network(peer.Config{Self: peer.Identity{Cluster: "c", Node: "n1", Incarnation: members["n1"]}})
		if err != nil {
			t.Fatal(err)
		}
		p := &oneWayPeers{Network: alone, done: done}
		if err := n.Start(ctx, p, nil); err != nil {
			t.Fatal(err)
		}
		<-ctx.Done()
		if err := errors.Join(n.Close(), alone.Close()); err != nil {
			t.Fatal(err)
		}
		if err := store.Close(); err != nil {
			t.Fatal(err)
		}
		if len(p.proposed) == 0 || p.proposed[0].Node == nil || p.proposed[0].Node.Peer != "moved:2" {
			t.Fatalf("proposed to the leader: %+v; want n1 at moved:2", p.proposed)
		}
		if slices.Contains(p.asked, "n1") || slices.Contains(p.asked, "n4") {
			t.Errorf("asked %v; want only nodes that can be reached", p.asked)
		}
	})
}
