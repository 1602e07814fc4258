package cache_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"github.com/ringraft/ringraft/cache"
	"github.com/ringraft/ringraft/client"
)

func TestClearRemovesItsKeysAndWinsOverLoads(t *testing.T) {
	cluster, p := start(t, 4)
	ctx := t.Context()
	c := newCache[string](t, p, cache.Config{Prefix: "row:", Codec: cache.Raw{}, Near: true, NearAge: time.Hour})
	other := newCache[string](t, newProcess(t, cluster, client.Config{}), cache.Config{Prefix: "row:"})
	pairs := []client.Pair{{Key: "rows"}, {Key: "row:b:1"}}
	for i := range 5000 {
		pairs = append(pairs, client.Pair{Key: fmt.Sprint("row:a:", i)}, client.Pair{Key: fmt.Sprint("row:a:{one slot}", i)})
	}
	must[[]client.Result](t)(p.SetMany(ctx, pairs))
	wantKeys := func(want ...string) {
		t.Helper()
		var got []string
		for e, err := range p.Scan(ctx, "") {
			got = append(got, must[client.Entry](t)(e, err).Key)
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("the cluster has %d keys, such as %q; want %q", len(got), got[:min(len(got), 5)], want)
		}
	}
	wantGet(t, c, "b:2", func(context.Context) (string, error) {
		wantGet(t, c, "a:loading", func(context.Context) (string, error) { return "old", other.Clear(ctx, "a:") }, "old")
		return "not under the prefix", nil
	}, "not under the prefix")
	wantKeys("row:b:1", "row:b:2", "rows")

	wantGet(t, c, "b:2", nil, "not under the prefix")
	if err := c.Clear(ctx, ""); err != nil {
		t.Fatal(err)
	}
	if got, err := c.Get(ctx, "b:2", nil); !errors.Is(err, cache.ErrNotFound) {
		t.Errorf("the near cache still has %q, %v", got, err)
	}
	if err := newCache[string](t, p, cache.Config{}).Clear(ctx, ""); !errors.Is(err, client.ErrRefused) {
		t.Errorf("clearing a cache without a prefix: %v", err)
	}
	wantKeys("rows")
}

func TestRowsHaveTheirOwnTTL(t *testing.T) {
	_, p := start(t, 1)
	ctx := t.Context()
	c := newCache[string](t, p, cache.Config{TTL: time.Hour})
	got := must[map[string]string](t)(c.GetMany(ctx, []string{"usual", "long", "over", "ghost"}, func(ctx context.Context, _ []string) (map[string]string, error) {
		cache.KeepFor(ctx, 100*time.Hour, "long", "ghost")
		cache.KeepFor(ctx, -time.Second, "over")
		return map[string]string{"usual": "v", "long": "v", "over": "v"}, nil
	}))
	if len(got) != 3 {
		t.Errorf("got %v", got)
	}
	wantGet(t, c, "outer", func(ctx context.Context) (string, error) {
		cache.KeepFor(ctx, 10*time.Hour)
		return c.Get(ctx, "inner", returns("v"))
	}, "v")
	if err := errors.Join(c.SetFor(ctx, "set", "v", 10*time.Hour), c.Set(ctx, "expired", "v"), c.SetFor(ctx, "expired", "v", 0)); err != nil {
		t.Fatal(err)
	}
	for key, hours := range map[string]time.Duration{"usual": 1, "long": 100, "ghost": 100, "over": 0, "outer": 10, "inner": 1, "set": 10, "expired": 0} {
		v, err := p.Get(ctx, key)
		want := hours * time.Hour
		if v.TTL > want || v.TTL < want/2 || errors.Is(err, client.ErrNotFound) != (want == 0) {
			t.Errorf("%s is stored for %v, %v; want about %v", key, v.TTL, err, want)
		}
	}
}

func TestACacheStartsBeforeItsCluster(t *testing.T) {
	cluster, p := start(t, 1)
	var isUp atomic.Bool
	cfg := client.Config{Endpoints: cluster.Endpoints(), Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		if !isUp.Load() {
			return nil, errors.New("no route to host")
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}}
	must[uint64](t)(p.Set(t.Context(), "k", []byte(`"cached"`)))
	c := must[*cache.Cache[string]](t)(cache.Dial[string](t.Context(), cfg, cache.Config{Near: true, Timeout: patience, OnError: func(error) {}}))
	defer c.Close()
	wantGet(t, c, "k", returns("loaded"), "loaded")
	if err := c.Delete(t.Context(), "k"); !errors.Is(err, client.ErrUnavailable) {
		t.Errorf("a delete without the cluster: %v", err)
	}
	isUp.Store(true)
	waitUntil(t, func() bool { return must[string](t)(c.Get(t.Context(), "k", returns("loaded"))) == "cached" })
	if _, err := cache.Dial[string](t.Context(), client.Config{}, cache.Config{}); !errors.Is(err, client.ErrRefused) {
		t.Errorf("without endpoints: %v", err)
	}
}

func TestTheHookGetsTheCallersContext(t *testing.T) {
	_, p := start(t, 1)
	type requestID struct{}
	var got []string
	c := newCache[string](t, p, cache.Config{Prefix: "p:", OnEvent: func(ctx context.Context, e cache.Event) {
		got = append(got, fmt.Sprint(ctx.Value(requestID{}), " ", e.Kind, " ", e.Key, " ", e.Err != nil))
	}})
	request := func(id int) context.Context { return context.WithValue(t.Context(), requestID{}, id) }
	_, _ = c.Get(request(1), "k", func(context.Context) (string, error) { return "", errors.New("down") })
	must[string](t)(c.Get(request(2), "k", returns("v")))
	must[string](t)(c.Get(request(3), "k", nil))
	_ = c.Delete(request(4), strings.Repeat("long", 100_000))
	want := []string{"1 miss p:k false", "1 load p:k true", "2 miss p:k false", "2 load p:k false", "3 hit p:k false", "4 error  true"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestConcurrentMissesShareTheirRequests(t *testing.T) {
	const callers = 2000
	_, p := start(t, 1)
	c := newCache[string](t, p, cache.Config{})
	p.sent()
	p.mu.Lock() // no request ends until all callers have been started
	var all sync.WaitGroup
	for i := range callers {
		all.Go(func() { wantGet(t, c, fmt.Sprint(i), returns(fmt.Sprint(i)), fmt.Sprint(i)) })
	}
	p.mu.Unlock()
	all.Wait()
	if n := len(p.sent()); n > callers {
		t.Errorf("%d requests for %d misses", n, callers)
	}
}

func TestTheNearCacheKeepsNoTextAroundItsKeys(t *testing.T) {
	_, p := start(t, 1)
	c := newCache[string](t, p, cache.Config{Near: true, NearAge: time.Hour})
	var isFreed atomic.Bool
	body := "id42" + strings.Repeat(" ", 100_000)
	runtime.AddCleanup(unsafe.StringData(body), func(freed *atomic.Bool) { freed.Store(true) }, &isFreed)
	for c.Stats().NearHits == 0 {
		wantGet(t, c, body[:4], returns("row"), "row")
	}
	waitUntil(t, func() bool {
		runtime.GC()
		return isFreed.Load()
	})
}
