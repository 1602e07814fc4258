package undo

import (
	"errors"
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/cachevalue"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/server/transfer"
)

// pastOfNoise has values that do not shrink, and says that they were stored in so many bytes.
func (c *cluster) pastOfNoise(keys, stored int) Past {
	slots := map[uint16][]op.Adopted{}
	for i := range uint64(keys) {
		rec := op.Adopted{Key: fmt.Append(nil, "k", i), Record: op.Record{Value: cachevalue.Noise(i, 4000), Version: i + 1}}
		if stored > 0 {
			rec.Stored = make([]byte, stored)
		}
		slot := direct.Of(c.client).SlotHash().SlotOf(rec.Key)
		slots[slot] = append(slots[slot], rec)
	}
	return func(visit func(uint16, []op.Adopted) error) error {
		for slot, records := range slots {
			if err := visit(slot, records); err != nil {
				return err
			}
		}
		return nil
	}
}

func TestAnUndoThatShrinksLessThanPlannedFails(t *testing.T) {
	c := newCluster(t, server.LocalConfig{Groups: 1, Compress: true})
	c.configure("max-bytes", "1MiB")
	c.configure("maxmemory-policy", "volatile-allstrings-lru")
	c.awaitSettings()
	_, err := NewPlan(c.Context(), c.client, everything, c.pastOfNoise(400, 0), 1, nil)
	if !errors.Is(err, client.ErrConditionNotMet) {
		t.Errorf("a plan for values that never shrank: %v, want a refusal", err)
	}
	plan, err := NewPlan(c.Context(), c.client, everything, c.pastOfNoise(400, 100), 1, nil)
	c.must(err)
	defer plan.Close()
	_, err = plan.Apply(c.Context(), nil)
	if !errors.Is(err, transfer.ErrTooSmall) || plan.Evicted == nil || plan.Evicted.Names.Count == 0 {
		t.Errorf("the undo ends with %v, and names %+v; want an error and the evicted keys", err, plan.Evicted)
	}
}
