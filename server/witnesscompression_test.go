package server_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/cachevalue"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server"
)

// The second data node misses the dictionary and all values, so it can get them only from the witness.
func TestAWitnessPassesCompressedValuesOn(t *testing.T) {
	t.Parallel()
	local := server.NewLocal(t, server.LocalConfig{Nodes: 3, Groups: 1, Witness: true, Compress: true})
	c := connect(t, local.Endpoints())
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	local.Stop("n2")
	values := cachevalue.Model(1).Values(600, 1000)
	var all op.MSet
	for i, value := range values {
		all.Pairs = append(all.Pairs, op.Pair{Key: fmt.Append(nil, i), Value: value})
	}
	write := func() {
		if _, err := direct.Of(c).Ask(ctx, all, client.Local); err != nil {
			t.Fatal(err)
		}
	}
	write()
	for !usesDictionary(ctx, c) {
		if !tasks.Pause(ctx, 20*time.Millisecond) {
			t.Fatal("the leader has learned no dictionary")
		}
	}
	write()
	local.Stop("n1")
	local.Start("n2")
	for _, pair := range all.Pairs[:20] {
		got, err := direct.Of(c).Ask(ctx, op.Get{Key: pair.Key}, client.Linearizable)
		if err != nil || !bytes.Equal(got.Value, pair.Value) {
			t.Fatalf("key %s has %.40q, %v; want %.40q", pair.Key, got.Value, err, pair.Value)
		}
	}
	rules, err := c.Rules(ctx)
	if err != nil || rules[0].Ratio() < 2.5 {
		t.Errorf("the keys are %+v, %v; want them compressed with the dictionary", rules, err)
	}
}

func usesDictionary(ctx context.Context, c *client.Client) bool {
	nodes, _ := direct.Of(c).Status(ctx) // the caller tries again
	uses := func(r clusterop.ReplicaStatus) bool { return r.Rules != nil && len(r.Rules.Dictionaries) > 0 }
	return slices.ContainsFunc(nodes, func(n clusterop.NodeStatus) bool { return slices.ContainsFunc(n.Replicas, uses) })
}
