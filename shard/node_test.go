package shard

import (
	"bytes"
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/bubble"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/formation"
	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/timing"
	"github.com/ringraft/ringraft/shard/storage"
	"github.com/ringraft/ringraft/transport/peer"
)

// noPeers is the network of a node without others.
type noPeers struct{ *peer.Network }

func (noPeers) Join(string) {}

// newAlone returns the only node of a cluster, and its network. The node has not started.
func newAlone(t *testing.T, store *storage.Memory) (*Node, noPeers) {
	t.Helper()
	net, err := peer.NewFabric().Network(peer.Config{Self: peer.Identity{Node: "n1", Incarnation: store.Identity().Incarnation}})
	if err != nil {
		t.Fatal(err)
	}
	n, err := New(Config{ID: "n1", Native: "n1:1", Peer: "n1:2", Store: store, Groups: 1, Replicas: 1, Init: []Member{{ID: "n1", Peer: "n1:2"}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(n.Close(), net.Close(), store.Close()); err != nil {
			t.Error(err)
		}
	})
	return n, noPeers{net}
}

// startAlone returns the only node of a cluster, once it leads its only group. It needs fake time.
func startAlone(t *testing.T, do Do) *Node {
	t.Helper()
	store, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	n, peers := newAlone(t, store)
	if err := n.Start(t.Context(), peers, do); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the node leads", func() bool { return n.Ready() == nil && n.replicas.group(1).replica.Leads() })
	return n
}

// eventually lets fake time pass until something is true.
func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for start := time.Now(); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Since(start) > time.Minute {
			t.Fatalf("not true after a minute: %s", what)
		}
	}
}

// beginChange gives group 1 a change.
func beginChange(t *testing.T, n *Node, c placement.Change) {
	t.Helper()
	if err := n.meta.Load().change(t.Context(), meta.Command{Begin: &placement.Proposal{Group: 1, Change: c}}).Err(); err != nil {
		t.Fatal(err)
	}
}

// TestBackupByAMapFromTheMiddleOfASplitIsRefused once the slots have left. It would lack the new group.
func TestBackupByAMapFromTheMiddleOfASplitIsRefused(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := startAlone(t, func(context.Context, op.Op, *bool) op.Result { return op.Result{Found: true} })
		beginChange(t, n, placement.Change{Child: &placement.Child{Replicas: []placement.Replica{{Node: "n1"}}}})
		during := n.Map()
		if err := n.backups.save(t.Context(), during).Err; err != nil {
			t.Errorf("before the slots have left: %v", err)
		}
		eventually(t, "the split is over", func() bool { return n.replicas.group(2) != nil && !n.replicas.group(1).fsm.Lineage().Open })
		if err := n.backups.save(t.Context(), during).Err; !err.Is(op.ErrUnavailable) {
			t.Errorf("by the old map: %v, want %v", err, op.ErrUnavailable)
		}
		if err := n.backups.save(t.Context(), n.Map()).Err; err != nil {
			t.Errorf("by the new map: %v", err)
		}
	})
}

// TestChangeEndsWhoseReaderIsGoneAlready: the leader that has expelled it may not have told the meta group.
func TestChangeEndsWhoseReaderIsGoneAlready(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := startAlone(t, nil)
		beginChange(t, n, placement.Change{Reader: true, Drop: &placement.Replica{Node: "n2", Generation: 1}})
		eventually(t, "the change is over", func() bool { return n.Map().Groups[0].Change == nil })
	})
}

func TestJoiningReplicaInQuarantineNeverServes(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := startAlone(t, nil)
		m := n.Map()
		joining := placement.Replica{Node: "n1", Generation: m.Epoch + 100}
		second := placement.Group{ID: 2, Replicas: []placement.Replica{{Node: "n2", Generation: 1}}, Change: &placement.Change{Add: joining}}
		m.Groups = []placement.Group{m.Groups[0], second}
		if err := n.hosting.follow(m); err != nil || n.replicas.replicaOf(2, joining.Generation) == nil {
			t.Fatalf("the replica does not join: %v", err)
		}
		n.hosting.quarantine(2, "its state differs")
		m.Groups[1] = placement.Group{ID: 2, Replicas: []placement.Replica{joining}}
		n.replicas.promote(m)
		if role := n.hosting.status(2).Role; role != health.RoleQuarantined {
			t.Errorf("its role is %s, want %s", role, health.RoleQuarantined)
		}
	})
}

// TestMapNeverGoesBack if one comes from the log and a newer one from another node at the same time.
func TestMapNeverGoesBack(t *testing.T) {
	t.Parallel()
	store, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	v := newClusterView(viewConfig{Store: store, Revoke: func([]placement.Certificate) {}})
	older := placement.Map{Epoch: 2, Pinned: [][]byte{{'k'}}}
	newer := placement.Map{Epoch: 3}
	var other sync.WaitGroup
	v.cfg.Pin = func(keys [][]byte) {
		if len(keys) > 0 {
			other.Go(func() { v.update(newer) })
			for range 100 {
				runtime.Gosched()
			}
		}
	}
	v.update(older)
	other.Wait()
	if got := v.current().Epoch; got != newer.Epoch {
		t.Errorf("epoch %d, want %d", got, newer.Epoch)
	}
}

// TestJoinedNodeAdmitsNobodyByOlderMaps. It gets all maps, and the first ones have no users.
func TestJoinedNodeAdmitsNobodyByOlderMaps(t *testing.T) {
	t.Parallel()
	store, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	m := threeNodes(t)
	const joined = 9
	if err := errors.Join(store.Join("c", map[string]string{"n1": store.Identity().Incarnation}, joined), saveMap(store, m)); err != nil {
		t.Fatal(err)
	}
	n, err := New(Config{ID: "n1", Native: "n1", Peer: "n1", Store: store})
	if err != nil {
		t.Fatal(err)
	}
	n.meta.Store(new(metaReplica)) // it has started
	for _, m.Epoch = range []uint64{1, joined - 1, joined} {
		n.cluster.update(m)
		open, serves := n.Users().Anybody().MayAll(), n.Starting() == nil
		if want := m.Epoch == joined; open != want || serves != want {
			t.Errorf("epoch %d: anybody may do all: %v, the node serves: %v; want %v", m.Epoch, open, serves, want)
		}
	}
}

// TestASplitThatBeginsDuringARestoreLosesNoRecords: it was planned just before the restore began.
func TestASplitThatBeginsDuringARestoreLosesNoRecords(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		var n *Node
		do := func(ctx context.Context, o op.Op, _ *bool) op.Result {
			return n.replicas.group(1).proposeAlone(ctx, o.(op.Write))
		}
		n = startAlone(t, do)
		id := uint64(n.restores.restore(t.Context(), op.Restore{}).Number)
		keys := bytes.Fields([]byte("a b c d e f g h"))
		for _, key := range keys {
			records := op.Adopt{OnSlot: op.SlotOf(key), Records: []op.Adopted{{Key: key, Record: op.Record{Version: 1}}}}
			if res := do(t.Context(), op.Refill{Restore: id, Adopt: records}, nil); res.Number != 1 {
				t.Fatalf("refill: %+v", res)
			}
		}
		beginChange(t, n, placement.Change{Child: &placement.Child{Replicas: []placement.Replica{{Node: "n1"}}}})
		time.Sleep(7 * timing.Tick) // for the first step of the split
		if err := n.restores.restore(t.Context(), op.Restore{ID: id, Done: true}).Err; err != nil {
			t.Fatal(err)
		}
		eventually(t, "the group is divided", func() bool { return len(n.Map().Groups) == 2 && n.replicas.group(2) != nil })
		for _, key := range keys {
			group := n.Map().GroupOf(op.SlotOf(key))
			if res, _ := n.replicas.group(group).fsm.ReadInto(nil, op.Get{Key: key}, 0, func([]byte) {}); !res.Found {
				t.Errorf("group %d lacks %s: %v", group, key, res.Err)
			}
		}
	})
}

// emptyWelcome answers a node that wants to join with a welcome that has no members.
type emptyWelcome struct{ peerNetwork }

func (*emptyWelcome) CallAt(context.Context, string, []byte) ([]byte, error) {
	return op.EncodeDetail(welcome{Cluster: "c"}), nil
}

func TestAWelcomeWithoutMembersIsIgnored(t *testing.T) {
	t.Parallel()
	ap := applicant{peers: newPeerClient(peerConfig{})}
	ap.peers.connect(new(emptyWelcome))
	if w, _ := ap.apply(t.Context(), []string{"n1:2"}, formation.Disk{}); w.Busy == "" {
		t.Errorf("got %+v, want a reason to wait", w)
	}
}

// TestAStartingNodeRefusesCalls, so that the caller knows that nothing has happened. A transaction would need what Start sets up.
func TestAStartingNodeRefusesCalls(t *testing.T) {
	t.Parallel()
	store, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	n, _ := newAlone(t, store)
	m := threeNodes(t)
	n.cluster.update(m)
	txn := op.Request{Op: op.Txn{Then: []op.Op{op.Delete{Key: []byte("a")}}, ID: make([]byte, op.TxnIDSize)}}
	for kind := range callKind(64) {
		_, err := n.HandleCall(t.Context(), Caller{Node: "n2", Member: true}, txn.AppendTo([]byte{byte(kind)}))
		if answered := []callKind{callGreet, callJoin, callStatus, callMap, callTime}; !slices.Contains(answered, kind) && !notHandled(err) {
			t.Errorf("call %d ends with %v, want a refusal", kind, err)
		}
	}
}

// threeNodes returns a map of three nodes and two groups.
func threeNodes(tb testing.TB) placement.Map {
	tb.Helper()
	nodes := []placement.Node{{ID: "n1", Incarnation: "a"}, {ID: "n2", Incarnation: "b"}, {ID: "n3", Incarnation: "c"}}
	m, err := placement.New("c", nodes, 2, 3, placement.Settings{MaxBytes: op.DefaultMaxBytes, MaxValueBytes: op.DefaultMaxValue})
	if err != nil {
		tb.Fatal(err)
	}
	return m
}

// saveMap also creates the meta replica, without which a directory with a map is damaged.
func saveMap(store *storage.Memory, m placement.Map) error {
	_, err := store.OpenReplica(meta.Group, max(store.Identity().Joined, meta.FirstGeneration))
	return errors.Join(err, store.Close(), store.SaveMap(op.EncodeDetail(m)))
}
