package data

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

func ifValueIs(key []byte, value string) op.Compare {
	return op.Compare{Key: key, Cond: op.Cond{Kind: op.CondValue, Value: []byte(value)}}
}

// outcomeOf asks until the home group answers.
func outcomeOf(c *simcluster.Cluster, o txnop.Txn) op.Outcome {
	c.T.Helper()
	return op.Outcome(c.Do(txnop.GetTxn{ID: o.ID, Home: txnop.Home(testhash.Hash(), o)}, op.Linearizable).Number)
}

// TestSimTransactionsSpanGroups through any node, and tell what a transaction in one
// group tells.
func TestSimTransactionsSpanGroups(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.New(t, 5, 4)
		m := c.ClusterMap()
		var ids simcluster.TxnIDs
		a, b, d := workload.KeyOf(m, 1), workload.KeyOf(m, 2), workload.KeyOf(m, 3)
		for i, member := range c.Init {
			value := fmt.Sprint(i)
			o := txnop.Txn{ID: ids.Next(), Then: []op.Op{
				op.Set{Key: a, Value: []byte(value)}, op.Add{Key: b, Delta: 1}, op.Get{Key: a}, op.Set{Key: d, Value: []byte(value)}, op.Get{Key: d},
			}}
			if i > 0 {
				o.Compares = []op.Compare{ifValueIs(a, fmt.Sprint(i-1)), ifValueIs(d, fmt.Sprint(i-1))}
			}
			res := c.At(member.ID, o, op.Local)
			if res.Err != nil || res.Unmet || len(res.Results) != 5 {
				t.Fatalf("through %s: %+v", member.ID, res)
			}
			if r := res.Results; r[1].Number != int64(i+1) || string(r[2].Value) != value || string(r[4].Value) != value ||
				r[0].Found != (i > 0) || r[0].Version != uint64(i+1) || r[1].Version != uint64(i+1) || r[4].Version != uint64(i+1) {
				t.Errorf("through %s: results %+v", member.ID, r)
			}
			var shown []op.GroupIndex
			if err := op.DecodeDetail(res.Detail, &shown); err != nil || len(shown) != 3 {
				t.Errorf("through %s: the indexes %v, %v; want one for each group", member.ID, shown, err)
			}
			for _, at := range shown {
				key, want := workload.KeyOf(m, at.Group), value
				if at.Group == 2 {
					want = fmt.Sprint(i + 1)
				}
				if got := c.Get(c.Leader(at.Group), key, op.Session, at.Index); got.Err != nil || string(got.Value) != want {
					t.Errorf("a session that has seen index %d of group %d reads %+v, want %s", at.Index, at.Group, got, want)
				}
			}
			if got := c.Do(op.Get{Key: d}, op.Linearizable); string(got.Value) != value {
				t.Errorf("read %q, want %q", got.Value, value)
			}
			if got := outcomeOf(c, o); got != op.Committed {
				t.Errorf("outcome %v", got)
			}
			if again := c.At(member.ID, o, op.Local); !errors.Is(again.Err, op.ErrRefused) && !again.Unmet {
				t.Errorf("the same id again: %+v", again)
			}
		}
		unmet := txnop.Txn{ID: ids.Next(), Compares: []op.Compare{ifValueIs(a, "4"), ifValueIs(d, "x")}, Then: []op.Op{op.Delete{Key: b}}}
		res := c.At("n1", unmet, op.Local)
		if res.Err != nil || !res.Unmet || len(res.Items) != 1 || string(res.Items[0].Key) != string(d) {
			t.Errorf("a compare that does not hold: %+v", res)
		}
		for _, wrong := range [][]byte{a, b, d} { // the index of another group would spoil the client's session with the home group
			o := txnop.Txn{ID: ids.Next(), Compares: []op.Compare{ifValueIs(wrong, "x")}, Then: []op.Op{op.Delete{Key: a}, op.Delete{Key: b}, op.Delete{Key: d}}}
			if res := c.At("n1", o, op.Local); !res.Unmet || res.Index != 0 && testhash.Hash().SlotOf(wrong) != txnop.Home(testhash.Hash(), o) {
				t.Errorf("%s does not hold: %+v, want no index", wrong, res)
			}
		}
		failing := txnop.Txn{ID: ids.Next(), Then: []op.Op{op.Delete{Key: b}, op.Set{Key: d, Value: []byte("x")}, op.Add{Key: d, Delta: 1}}}
		failing.Then = []op.Op{op.Delete{Key: b}, op.Set{Key: a, Cond: op.Cond{Kind: op.CondAbsent}}}
		if res := c.At("n2", failing, op.Local); !errors.Is(res.Err, op.ErrRefused) {
			t.Errorf("an operation's condition that does not hold: %+v", res)
		}
		time.Sleep(100 * time.Millisecond) // coordinators tell in batches what they have aborted
		for _, o := range []txnop.Txn{unmet, failing} {
			if got := outcomeOf(c, o); got != op.Aborted {
				t.Errorf("outcome %v, want aborted", got)
			}
		}
		if got := c.Do(op.Get{Key: b}, op.Linearizable); string(got.Value) != "5" {
			t.Errorf("b is %q, want 5", got.Value)
		}
		for _, part := range []op.Op{
			txnop.Prepare{Attempt: op.Attempt{ID: ids.Next()}, Ops: []op.Op{op.Get{Key: a}}}, txnop.Decide{Attempt: op.Attempt{ID: ids.Next()}},
			txnop.Finish{Attempt: op.Attempt{ID: ids.Next()}}, txnop.Forget{Attempt: op.Attempt{ID: ids.Next()}},
			op.EndTxns{Txns: []op.EndedTxn{{ID: ids.Next(), Outcome: op.Aborted}}},
		} {
			if res := c.At("n1", part, op.Local); !errors.Is(res.Err, op.ErrRefused) || res.Err.Field != "code" {
				t.Errorf("%s from a client: %+v", part.Code(), res)
			}
		}
		if res := c.At("n1", txnop.Txn{Then: unmet.Then, Compares: unmet.Compares}, op.Local); !errors.Is(res.Err, op.ErrRefused) {
			t.Errorf("without an id: %+v", res)
		}
		time.Sleep(time.Second)
		c.NoLocks()
	})
}

// TestTransactionsOverGroupsWaitForEachOther: none fails because another one has locked its keys.
func TestTransactionsOverGroupsWaitForEachOther(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.New(t, 3, 3)
		m := c.ClusterMap()
		const callers, each = 12, 10
		var ids atomic.Uint64
		var all sync.WaitGroup
		for i := range callers {
			all.Go(func() {
				for range each {
					o := txnop.Txn{ID: binary.BigEndian.AppendUint64(make([]byte, 8), ids.Add(1))}
					for _, g := range m.Groups {
						if g.ID != m.Groups[i%3].ID { // two of three, so each pair has a key in common
							o.Then = append(o.Then, op.Add{Key: workload.KeyOf(m, g.ID), Delta: 1})
						}
					}
					if res := c.At(c.Init[i%3].ID, o, op.Local); res.Err != nil {
						t.Errorf("through %s: %v", c.Init[i%3].ID, res.Err)
					}
				}
			})
		}
		all.Wait()
		for _, g := range m.Groups {
			if got, want := string(c.Do(op.Get{Key: workload.KeyOf(m, g.ID)}, op.Linearizable).Value), fmt.Sprint(callers*each*2/3); got != want {
				t.Errorf("a key of group %d shows %s of %s transactions", g.ID, got, want)
			}
		}
		c.NoLocks()
	})
}
