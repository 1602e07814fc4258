package shard

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/sys/fields"
	"github.com/ringraft/ringraft/shard/internal/audit"
	"github.com/ringraft/ringraft/shard/internal/backup"
	"github.com/ringraft/ringraft/shard/internal/formation"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/peercall"
	"github.com/ringraft/ringraft/shard/internal/reads"
	"github.com/ringraft/ringraft/shard/storage"
	"github.com/ringraft/ringraft/transport/peer"
)

// seedDocuments adds the document of every kind of call.
func seedDocuments(f *testing.F) {
	for _, v := range []any{
		formation.Greeting{Node: "n1", Incarnation: "a", Members: map[string]string{"n1": "a"}, Init: []string{"n1"}},
		audit.Question{}, audit.Answer{}, reads.TouchRequest{Group: 1, Keys: [][]byte{[]byte("k")}},
		meta.Result{Epoch: 3, Kind: op.KindInvalid, Field: "f", Text: "t"}, clusterop.Transfer{Group: 1, To: "n2"}, clusterop.NodeStatus{},
		backup.Call{Step: 3, Group: 1, Name: "b", Committed: []txnop.Finish{{Commit: true}}},
	} {
		f.Add(op.EncodeDetail(v))
	}
	f.Add(bytes.Repeat([]byte{0x81, 0xa1, 'x'}, 1000)) // deep
	f.Add([]byte{0x81, 0xa4, 'k', 'e', 'y', 's', 0xdd, 0xff, 0xff, 0xff, 0xff})
}

// FuzzHandleCall: whatever a node sends, known or not, is answered or refused, and never
// takes this one down. FuzzMetaCommand has the changes of the map.
func FuzzHandleCall(f *testing.F) {
	seedDocuments(f)
	f.Add(fields.AppendBytes(nil, (&op.Request{Op: op.Delete{Key: []byte("k")}}).AppendTo(nil))) // a bundle
	store, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
	if err != nil {
		f.Fatal(err)
	}
	n, err := New(Config{ID: "n1", Native: "n1:1", Peer: "n1:2", Store: store, Groups: 1, Replicas: 1, Init: []Member{{"n1", "n1:2"}}})
	if err != nil {
		f.Fatal(err)
	}
	net, err := peer.NewFabric().Network(peer.Config{Self: peer.Identity{Node: "n1", Incarnation: store.Identity().Incarnation}})
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() { _ = errors.Join(n.Close(), net.Close(), store.Close()) })
	refuse := func(context.Context, op.Op, *bool) op.Result { return op.Fail(op.Unavailable("there is no caller")) }
	if err := n.Start(f.Context(), noPeers{net}, refuse); err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, document []byte) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond) // some calls wait
		defer cancel()
		for kind := range peercall.Kind(32) {
			if kind == peercall.Propose || kind == peercall.Join {
				continue
			}
			for _, member := range []bool{false, true} {
				b, err := n.PeerHandler().HandleCall(ctx, Caller{Node: "n2", Member: member}, append([]byte{byte(kind)}, document...))
				if b != nil && err != nil {
					t.Fatalf("kind %d: answer %v, err %v; want only one of them", kind, b, err)
				}
			}
		}
	})
}
