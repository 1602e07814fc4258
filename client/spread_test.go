package client_test

import (
	"context"
	"strconv"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/server"
)

// TestReadsOfAPinnedKeyGoToAllNodes in equal parts, also to those without a replica. All of them show the last write.
func TestReadsOfAPinnedKeyGoToAllNodes(t *testing.T) {
	t.Parallel()
	nodes, writer := startLocal(t, server.LocalConfig{Nodes: 5}) // each group has three replicas
	var mu sync.Mutex
	asked := map[string]int{}
	c := connectTo(t, nodes, client.Config{Trace: func(_ context.Context, r client.Request) {
		mu.Lock()
		defer mu.Unlock()
		if r.Operation == "get" {
			asked[r.Node]++
		}
	}})
	if err := direct.Of(writer).Change(t.Context(), clusterop.Pin{Key: []byte("hot")}); err != nil {
		t.Fatal(err)
	}
	written := 0
	for _, level := range []client.Level{client.Fresh, client.Session, client.Local} {
		read := func() {
			t.Helper()
			v, err := c.Get(t.Context(), "hot", client.At(level))
			if err != nil {
				t.Fatal(err)
			}
			if level == client.Fresh && string(v.Bytes) != strconv.Itoa(written) {
				t.Fatalf("read %s after %d was written", v.Bytes, written)
			}
		}
		write := func() {
			written++
			if _, err := writer.Set(t.Context(), "hot", strconv.AppendInt(nil, int64(written), 10)); err != nil {
				t.Fatal(err)
			}
		}
		write()
		for i, nodes := 0, 0; nodes < 5; i++ { // it connects to them first
			if read(); i == 200_000 {
				t.Fatalf("level %s: only %v are asked", level, asked)
			}
			mu.Lock()
			nodes = len(asked)
			mu.Unlock()
		}
		mu.Lock()
		clear(asked)
		mu.Unlock()
		const reads = 1000
		for i := range reads {
			if i%50 == 0 {
				write()
			}
			read()
		}
		mu.Lock()
		for node, n := range asked {
			if n > reads/5*13/10 {
				t.Errorf("level %s: %s got %d of %d reads", level, node, n, reads)
			}
		}
		clear(asked)
		mu.Unlock()
	}
}
