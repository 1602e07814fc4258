package transfer

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/redis/rdb"
)

func TestPiecesMakeUpTheString(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		value := rapid.SliceOfN(rapid.SampledFrom([]byte{0, 0, 0, 0, 1, 0xff}), 0, 40).Draw(t, "value")
		size := rapid.IntRange(1, 12).Draw(t, "size")
		var joined []byte
		pieces := slices.Collect(Key{Part: &rdb.Part{Value: value}}.Pieces(size))
		for i, p := range pieces {
			if (p.From == 0) != (i == 0) || p.More != (i < len(pieces)-1) || p.From < len(joined) || len(p.Value) > size {
				t.Fatalf("piece %d of %d: %+v", i, len(pieces), *p.Part)
			}
			joined = append(joined, make([]byte, p.From-len(joined))...)
			joined = append(joined, p.Value...)
		}
		if !bytes.Equal(joined, value) {
			t.Fatalf("got %v, want %v", joined, value)
		}
	})
}

// picky refuses the transactions that have the element "bad", and keeps the others.
type picky struct {
	Cluster
	mu   sync.Mutex
	done []op.Op
}

func (c *picky) Ask(_ context.Context, o op.Op, _ client.Level) (op.Result, error) {
	if bytes.Contains(op.Append(nil, o), []byte("bad")) {
		return op.Result{}, op.Invalid("args", "are wrong")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.done = append(c.done, o.(txnop.Txn).Then...)
	return op.Result{}, nil
}

func TestNoPartFollowsARefusedOne(t *testing.T) {
	t.Parallel()
	cluster := new(picky)
	var mu sync.Mutex
	outcomes := make([]error, 4)
	l := NewLoader(LoaderConfig{
		Cluster: cluster, Patience: time.Second,
		Map: oneGroup(),
		Done: func(tag int64, err error) {
			mu.Lock()
			defer mu.Unlock()
			outcomes[tag] = err
		},
	})
	defer l.Close()
	for i, element := range []string{"first", "bad", "third", "again"} {
		p := &rdb.Part{Key: []byte("k"), Type: rdb.Set, From: i % 3, More: i < 2, Elements: []rdb.Element{{Name: []byte(element)}}}
		if err := l.Add(t.Context(), Key{Part: p}, int64(i)); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	if outcomes[0] != nil || !errors.Is(outcomes[1], op.ErrRefused) || !errors.Is(outcomes[2], errEarlierPart) || outcomes[3] != nil {
		t.Errorf("outcomes %v; want the second and the third to have failed", outcomes)
	}
	if sent := op.Append(nil, txnop.Txn{Then: cluster.done}); bytes.Contains(sent, []byte("third")) || !bytes.Contains(sent, []byte("again")) {
		t.Errorf("the cluster has done %q", sent)
	}
}
