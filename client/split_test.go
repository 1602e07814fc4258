package client_test

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/server"
)

// TestTransactionsSurviveSplits: a coordinator divides a transaction by its map. After a split, a part can belong to two groups, or
// get its answer from the new group. The client must not take the log index in that answer for one of the old group.
func TestTransactionsSurviveSplits(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	const groups = 4
	c := connectTo(t, server.NewLocal(t, server.LocalConfig{Slots: testhash.Hash().String(), Groups: 2}), client.Config{})
	if err := direct.Of(c).Change(t.Context(), clusterop.SetGroups{Number: groups}); err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	defer all.Wait()
	for caller, size := range []int{32, 32, 2, 2, 2, 2, 2, 2, 3, 3, 3, 3} {
		var txn client.Txn
		var keys []string
		for i := range size {
			keys = append(keys, fmt.Sprint(caller, "/", i))
			txn.Then = append(txn.Then, client.AddOp(keys[i], 1))
		}
		all.Go(func() {
			for count, split := 1, false; !split && !t.Failed(); count++ {
				m, err := c.Map(t.Context())
				split = err == nil && len(m.Groups) == groups
				if _, err := c.Txn(t.Context(), txn); err != nil {
					t.Errorf("transaction %d: %v", count, err)
				}
				read, _ := c.GetMany(t.Context(), keys, client.At(client.Session))
				if i := slices.IndexFunc(read, func(r client.Result) bool { return string(r.Value.Bytes) != fmt.Sprint(count) }); i >= 0 {
					t.Errorf("after transaction %d, %s is %q, %v", count, keys[i], read[i].Value.Bytes, read[i].Err)
				}
			}
		})
	}
}

// TestAnIdleClientReadsAfterASplit: nodes answer simple reads on a short path. That must also refuse a map that is too old.
// Otherwise the client takes a log index of the new group for one of the old group.
func TestAnIdleClientReadsAfterASplit(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	cluster := server.NewLocal(t, server.LocalConfig{Slots: testhash.Hash().String(), Groups: 1})
	idle, operator := connectTo(t, cluster, client.Config{}), connectTo(t, cluster, client.Config{})
	if err := direct.Of(operator).Change(t.Context(), clusterop.SetGroups{Number: 2}); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, func() bool {
		m, err := operator.Map(t.Context())
		return err == nil && len(m.Groups) == 2
	})
	for _, level := range []client.Level{client.Local, client.Session} {
		for key := range 32 {
			if _, err := idle.Get(t.Context(), fmt.Sprint(key), client.At(level)); !errors.Is(err, client.ErrNotFound) {
				t.Fatalf("key %d at level %v: %v", key, level, err)
			}
		}
	}
}
