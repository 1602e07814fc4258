package cache_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/ringraft/ringraft/cache"
	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/server"
)

// The tests that depend on time, and the model, are in integration/sim.

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// patience is longer than any test, since the machine may be busy.
const patience = 10 * time.Minute

// process is a client with the requests that it has sent.
type process struct {
	*client.Client
	mu       sync.Mutex
	requests []string
}

func newProcess(t *testing.T, cluster *server.Local, cfg client.Config) *process {
	t.Helper()
	p := new(process)
	cfg.Endpoints = cluster.Endpoints()
	cfg.RequestTimeout = patience
	cfg.AttemptTimeout = patience
	cfg.DialTimeout = time.Minute
	cfg.Trace = func(_ context.Context, r client.Request) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.requests = append(p.requests, r.Operation)
	}
	p.Client = must[*client.Client](t)(client.New(t.Context(), cfg))
	t.Cleanup(func() { p.Close() })
	return p
}

// sent returns the requests since its last call, without those of the change feed.
func (p *process) sent() (requests []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, name := range p.requests {
		if name != "follow" && name != "follow-keys" && name != "map" {
			requests = append(requests, name)
		}
	}
	p.requests = nil
	return requests
}

func newCache[V any](t *testing.T, p *process, cfg cache.Config) *cache.Cache[V] {
	t.Helper()
	cfg.Timeout = patience
	if cfg.OnError == nil {
		cfg.OnError = func(err error) { t.Error(err) }
	}
	c := must[*cache.Cache[V]](t)(cache.New[V](t.Context(), p.Client, cfg))
	t.Cleanup(c.Close)
	return c
}

// start returns a cluster of one node, and a process.
func start(t *testing.T, groups int) (*server.Local, *process) {
	t.Parallel()
	cluster := server.NewLocal(t, server.LocalConfig{Groups: groups})
	return cluster, newProcess(t, cluster, client.Config{})
}

func must[T any](t *testing.T) func(T, error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func returns[V any](value V) func(context.Context) (V, error) {
	return func(context.Context) (V, error) { return value, nil }
}

func wantGet(t *testing.T, c *cache.Cache[string], key string, load func(context.Context) (string, error), want string) {
	t.Helper()
	if got, err := c.Get(t.Context(), key, load); got != want || err != nil {
		t.Errorf("%.40s: got %.40q, %v; want %.40q", key, got, err, want)
	}
}

func waitUntil(t *testing.T, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !holds(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("it never happened")
		}
	}
}
