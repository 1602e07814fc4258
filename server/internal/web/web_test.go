package web

import (
	"context"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/onenode"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/transport/caller"
)

// TestFewValuesAreReadAtOnce, since each may be long, and this memory is not that of clients.
func TestFewValuesAreReadAtOnce(t *testing.T) {
	t.Parallel()
	node := onenode.New(t)
	cluster := caller.Within(node, 5*time.Second)
	t.Cleanup(func() { _ = cluster.Close() }) // never fails
	node.Start(cluster.DoPart)
	node.Do(op.Request{Op: op.Set{Key: []byte("k"), Value: []byte(strings.Repeat("v", 2*shownBytes))}})
	d := New(Config{Cluster: cluster})
	get := func(ctx context.Context) (status int, body string) {
		out := httptest.NewRecorder()
		d.ServeHTTP(out, httptest.NewRequestWithContext(ctx, "GET", "/value?key=k", nil))
		return out.Code, out.Body.String()
	}
	for range 2 * asksAtOnce {
		if status, body := get(t.Context()); status != 200 || len(body) < shownBytes || len(body) > shownBytes+200 {
			t.Fatalf("status %d, %d bytes; want the first %d", status, len(body), shownBytes)
		}
	}
	for range asksAtOnce {
		d.asks <- struct{}{}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if status, body := get(ctx); status != 503 {
		t.Errorf("one more than may be served at once: status %d, %d bytes", status, len(body))
	}
}

func TestDeleteNeedsTheVersionThatWasShown(t *testing.T) {
	t.Parallel()
	b := newBoard(t)
	version, err := b.c.Set(t.Context(), "k", []byte("v"))
	if err != nil {
		t.Fatal(err)
	}
	for shown, want := range map[string]int{"": 400, fmt.Sprint(version + 1): 409} {
		if status, body := b.ask("DELETE", "/value", "key", "k", "version", shown); status != want {
			t.Errorf("version %q: %d %s; want %d", shown, status, body, want)
		}
	}
	b.do("DELETE", "/value", "key", "k", "version", fmt.Sprint(version))
}
