package caller

import (
	"context"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

func TestManyKeysAreSplitAnewByANewMap(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		c := s.caller(t, Config{})
		old := s.cluster
		m, err := placement.New(old.Cluster, old.Nodes, 4, 3, old.Settings)
		if err != nil {
			t.Fatal(err)
		}
		m.Epoch = old.Epoch + 1
		s.cluster = m
		stored, operations := 0, 0
		s.answer = func(_ context.Context, _ string, req *op.Request) (op.Result, error) {
			s.mu.Lock()
			defer s.mu.Unlock()
			o := req.Op.(op.MSet)
			for i := range o.Pairs {
				if m.GroupOf(op.XXHash.SlotAt(o, i)) != m.GroupOf(op.XXHash.SlotAt(o, 0)) {
					return op.Fail(&op.Error{Kind: op.KindWrongNode, Message: "the slots belong to several groups", Epoch: m.Epoch}), nil
				}
			}
			stored, operations = stored+len(o.Pairs), operations+1
			return op.Result{}, nil
		}
		c.DoMany(t.Context(), Many{
			Pairs: []op.Pair{{Key: []byte("a")}, {Key: []byte("b")}, {Key: []byte("c")}, {Key: []byte("d")}, {Key: []byte("e")}},
			Op:    func(batch []op.Pair) op.Op { return op.MSet{Pairs: batch} },
			Done:  func(batch []int, res *op.Result) bool { return res.Err == nil },
		})
		if stored != 5 || operations < 2 {
			t.Errorf("%d keys stored by %d operations, want 5 by one per group", stored, operations)
		}
	})
}
