package client_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/server"
)

// TestTransactionsSurviveSplits: a coordinator divides a transaction by its map. After a split, one part can belong to two groups.
func TestTransactionsSurviveSplits(t *testing.T) {
	t.Parallel()
	const groups, keys = 4, 32
	c := connectTo(t, server.NewLocal(t, server.LocalConfig{Groups: 2}), client.Config{})
	if err := c.SetGroups(t.Context(), groups); err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	defer all.Wait()
	for caller := range 4 {
		var txn client.Txn
		for key := range keys {
			txn.Then = append(txn.Then, client.AddOp(fmt.Sprint(caller, "/", key), 1))
		}
		all.Go(func() {
			for count := int64(1); !t.Failed(); count++ {
				res, err := c.Txn(t.Context(), txn)
				if err != nil || res.Results != nil && res.Results[keys-1].Number != count {
					t.Errorf("transaction %d: %+v, %v", count, res, err)
				}
				if m, err := c.Map(t.Context()); err == nil && len(m.Groups) == groups {
					return
				}
			}
		})
	}
}
