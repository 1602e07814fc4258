package resp

import (
	"sync/atomic"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

// TestARunThatOnlyReadsShowsOneInstant: another client changes both keys between the reads of the first and the second one.
func TestARunThatOnlyReadsShowsOneInstant(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	var left atomic.Int64
	_, addr := startServer(t, ServerConfig{Node: node, Replicas: hookedReplicas{node.Shard.Replicas(), func() {
		if left.Add(-1) == 0 {
			node.Do(op.Request{Op: op.Set{Key: []byte("a"), Value: []byte("new")}})
			node.Do(op.Request{Op: op.Set{Key: []byte("b"), Value: []byte("new")}})
		}
	}}})
	c := dial(t, addr)
	c.want("MSET a old b old", "+OK")
	c.want("MGET a b", "[old old]") // gets the leases
	left.Store(2)
	c.wantEval("[new new]", `return redis.call("mget", KEYS[1], KEYS[2])`, "2", "a", "b")
}
