package redis

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// manyKeys are more than two groups remove before they answer a flush.
const manyKeys = 3000

func (c roundsClient) writeManyKeys() {
	c.want("nil", fmt.Sprintf(`EVAL "for i = 0, %d do redis.call('set', 'k' .. i, 'v') end" 0`, manyKeys-1))
}

// sweptLast returns the key of writeManyKeys that the sweeps remove last after a flush.
func sweptLast() string {
	last := "k0"
	for i := range manyKeys {
		key := fmt.Sprint("k", i)
		if testhash.Hash().SlotOf([]byte(key)) > testhash.Hash().SlotOf([]byte(last)) {
			last = key
		}
	}
	return last
}

// TestSimFlushedKeysAreGoneAtEveryNode before any sweep, also where a lease answers reads. They stay gone when the leader dies, and in a
// new group.
func TestSimFlushedKeysAreGoneAtEveryNode(t *testing.T) {
	t.Parallel()
	inRoundsCluster(t, 2, func(t *testing.T, c *roundsCluster) {
		writer, reader := c.connect("n1"), c.connect("n2")
		writer.writeManyKeys()
		reader.repeat("MGET k1 k2 k3 k4")
		writer.want("OK", "FLUSHALL ASYNC")
		reader.want("nil nil nil nil", "MGET k1 k2 k3 k4")
		reader.want("0", "DBSIZE")
		reader.want("nil", "RANDOMKEY")
		writer.want("OK", "SET k1 new NX")
		c.Halt("n1")
		time.Sleep(5 * time.Second)
		c.Restart("n1")
		c.Split(3)
		c.fronts.serve()
		for _, node := range []string{"n1", "n2", "n3"} {
			c.connect(node).want("k1", "KEYS *")
			c.connect(node).want("new", "GET k1")
		}
		c.CheckDigests()
	})
}

// TestSimFlushWaitsForLockedKeys. The transaction is aborted, since its coordinator never decides.
func TestSimFlushWaitsForLockedKeys(t *testing.T) {
	t.Parallel()
	inRoundsCluster(t, 2, func(t *testing.T, c *roundsCluster) {
		writer := c.connect("n1")
		writer.want("OK", c.each("SET %s v")...)
		a := op.Attempt{ID: make([]byte, op.TxnIDSize), Home: testhash.Hash().SlotOf([]byte(c.keys[1])), Deadline: time.Now().UnixMilli() + 1000}
		prepare := txnop.Prepare{Attempt: a, Ops: []op.Op{op.Set{Key: []byte(c.keys[0])}}}
		if res := c.Through("n1", prepare, op.Local, time.Second); res.Err != nil {
			t.Fatal(res.Err)
		}
		writer.want("OK", "FLUSHALL")
		writer.want("nil nil", "MGET "+c.all())
	})
}

// TestSimCachesHearOfAFlushBeforeItsEvents, and a watch gets an event for each key.
func TestSimCachesHearOfAFlushBeforeItsEvents(t *testing.T) {
	t.Parallel()
	inRoundsCluster(t, 1, func(t *testing.T, c *roundsCluster) {
		writer, native := c.connect("n1"), c.From("n1")
		writer.writeManyKeys()
		near, err := native.Near(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer near.Close()
		last := sweptLast()
		if _, err := near.Get(t.Context(), last); err != nil {
			t.Fatal(err)
		}
		_, cursor, err := native.WatchBatch(t.Context(), "k", 1, 0, client.WatchPrefix())
		if err != nil {
			t.Fatal(err)
		}
		writer.want("OK", "FLUSHALL")
		time.Sleep(2 * roundTime) // the sweeps need six
		if _, err := near.Get(t.Context(), last); !errors.Is(err, client.ErrNotFound) {
			t.Errorf("the near cache has a flushed key: %v", err)
		}
		deleted := map[string]bool{}
		for event, err := range native.Watch(t.Context(), "k", client.WatchPrefix(), client.WatchFrom(cursor)) {
			if err != nil || event.Why != "deleted" || deleted[event.Key] {
				t.Fatalf("after %d events: %+v, %v", len(deleted), event, err)
			}
			deleted[event.Key] = true
			if len(deleted) == manyKeys {
				break
			}
		}
	})
}
