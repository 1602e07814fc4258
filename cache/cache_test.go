package cache_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/cache"
	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

func TestValuesAreStoredAsTheirCodecSays(t *testing.T) {
	_, p := start(t, 2)
	lists := newCache[[]int](t, p, cache.Config{Prefix: "list:", TTL: time.Hour})
	got := must[[]int](t)(lists.Get(t.Context(), "a", returns([]int{1, 2})))
	got[0] = 9
	if got := must[[]int](t)(lists.Get(t.Context(), "a", nil)); !slices.Equal(got, []int{1, 2}) {
		t.Errorf("got %v after another caller has changed its value", got)
	}
	stored := must[client.Value](t)(p.Get(t.Context(), "list:a"))
	if string(stored.Bytes) != "[1,2]" || stored.TTL > time.Hour || stored.TTL < time.Hour/2 {
		t.Errorf("%q is stored for %v", stored.Bytes, stored.TTL)
	}
	if s := lists.Stats(); s != (cache.Stats{Hits: 1, Misses: 1, Loads: 1}) {
		t.Errorf("%+v", s)
	}

	texts := newCache[string](t, p, cache.Config{Codec: cache.Raw{}})
	for i, value := range []string{"", "text", "\x00ringraft:not-found", "\x00ringraft:not-found and more"} {
		wantGet(t, texts, fmt.Sprint(i), returns(value), value)
		wantGet(t, texts, fmt.Sprint(i), nil, value)
	}
	longest := strings.Repeat("k", op.MaxLongKey)
	wantGet(t, texts, longest, returns("v"), "v")
	wantGet(t, texts, longest, nil, "v")
}

func TestAMissTakesThreeRequestsAndAHitOne(t *testing.T) {
	_, p := start(t, 2)
	c := newCache[string](t, p, cache.Config{})
	loader := client.Loader{Load: returns([]byte("v"))}
	for name, get := range map[string]func(){
		"Get":       func() { wantGet(t, c, "k", returns("v"), "v") },
		"GetOrLoad": func() { must[client.Value](t)(p.GetOrLoad(t.Context(), "other", loader)) },
	} {
		p.sent()
		get()
		get()
		renewal := func(name string) bool { return name == "renew-loads" } // on a machine that stalls
		if got, want := slices.DeleteFunc(p.sent(), renewal), []string{"get", "claim-lasting", "series", "get"}; !slices.Equal(got, want) {
			t.Errorf("%s sends %v, want %v", name, got, want)
		}
	}
}

func TestTheRequestsOfGetManyDoNotGrowWithItsKeys(t *testing.T) {
	const groups = 4
	_, p := start(t, groups)
	c := newCache[int](t, p, cache.Config{Prefix: "n:", NotFoundTTL: time.Hour})
	var keys []string
	want := map[string]int{}
	for i := range 2000 {
		keys = append(keys, fmt.Sprint(i), fmt.Sprint(i))
		if i%10 != 0 {
			want[fmt.Sprint(i)] = i
		}
	}
	if err := c.Set(t.Context(), "1", 1); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct{ requests, loaded int }{{3 * groups, 1999}, {groups, 0}} {
		p.sent()
		loaded := 0
		got, err := c.GetMany(t.Context(), keys, func(_ context.Context, keys []string) (map[string]int, error) {
			loaded += len(keys)
			slices.Reverse(keys)
			return want, nil
		})
		sent := slices.DeleteFunc(p.sent(), func(name string) bool { return name == "renew-loads" })
		if err != nil || !maps.Equal(got, want) || len(sent) != step.requests || loaded != step.loaded {
			t.Errorf("%d values, %v, with %d loaded keys and the requests %v; want %d and %+v", len(got), err, loaded, sent, len(want), step)
		}
	}
	broken := errors.New("the database is down")
	got, err := c.GetMany(t.Context(), []string{"1", "new"}, func(context.Context, []string) (map[string]int, error) { return nil, broken })
	if !errors.Is(err, broken) || !maps.Equal(got, map[string]int{"1": 1}) {
		t.Errorf("got %v, %v; want the hit and the loader's error", got, err)
	}
}

func TestEachKeyIsLoadedOnceByAllProcesses(t *testing.T) {
	cluster, _ := start(t, 2)
	var loads [20]atomic.Int64
	load := func(_ context.Context, keys []string) (map[string]int64, error) {
		values := map[string]int64{}
		for _, key := range keys {
			values[key] = loads[key[0]-'a'].Add(1)
		}
		return values, nil
	}
	var all sync.WaitGroup
	for range 5 {
		c := newCache[int64](t, newProcess(t, cluster, client.Config{}), cache.Config{})
		for i := range 200 {
			keys := []string{string(rune('a' + i%20)), string(rune('a' + i%7))}
			all.Go(func() {
				got, err := c.GetMany(t.Context(), keys, load)
				if err != nil || got[keys[0]] != 1 || got[keys[1]] != 1 {
					t.Errorf("got %v, %v; want the first load of %v", got, err, keys)
				}
			})
		}
	}
	all.Wait()
}

// TestAChangeDuringALoadWins has the native and the HTTP protocol. Redis commands are in integration/sim/redis.
func TestAChangeDuringALoadWins(t *testing.T) {
	cluster, p := start(t, 4)
	other := newProcess(t, cluster, client.Config{})
	c := newCache[string](t, p, cache.Config{Codec: cache.Raw{}})
	ctx := t.Context()
	byHTTP := func(method, key string) error {
		request := must[*http.Request](t)(http.NewRequestWithContext(ctx, method, "http://"+cluster.HTTP()[0]+"/"+key, strings.NewReader("written")))
		request.Close = true
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		return response.Body.Close()
	}
	onlyError := func(_ any, err error) error { return err }
	for key, tt := range map[string]struct {
		change func(key string) error
		want   string
	}{
		"Cache.Delete": {func(key string) error { return c.Delete(ctx, key) }, "new"},
		"Cache.Set":    {func(key string) error { return c.Set(ctx, key, "written") }, "written"},
		"Delete":       {func(key string) error { return onlyError(other.Delete(ctx, key)) }, "new"},
		"Txn": {func(key string) error {
			return onlyError(other.Txn(ctx, client.Txn{Then: []client.Op{client.DeleteOp(key)}}))
		}, "new"},
		"TxnOverGroups": {func(key string) error {
			ops := []client.Op{client.DeleteOp(key)}
			for i := range 20 {
				ops = append(ops, client.SetOp(fmt.Sprint(i), nil))
			}
			return onlyError(other.Txn(ctx, client.Txn{Then: ops}))
		}, "new"},
		"DELETE":    {func(key string) error { return byHTTP("DELETE", key) }, "new"},
		"PUT":       {func(key string) error { return byHTTP("PUT", key) }, "written"},
		"Unrelated": {func(key string) error { return c.Delete(ctx, "{"+key+"}") }, "old"},
	} {
		wantGet(t, c, key, func(context.Context) (string, error) { return "old", tt.change(key) }, "old")
		wantGet(t, c, key, returns("new"), tt.want)
	}
}

func TestNotFoundIsCachedOnlyWithItsTTL(t *testing.T) {
	_, p := start(t, 1)
	for ttl, wantLoads := range map[time.Duration]uint64{0: 3, time.Hour: 1} {
		c := newCache[string](t, p, cache.Config{Prefix: ttl.String(), TTL: 2 * time.Hour, Stale: 2 * time.Hour, NotFoundTTL: ttl})
		for range 3 {
			_, err := c.Get(t.Context(), "k", func(context.Context) (string, error) { return "", fmt.Errorf("no row: %w", cache.ErrNotFound) })
			if !errors.Is(err, cache.ErrNotFound) {
				t.Errorf("got %v", err)
			}
		}
		if s := c.Stats(); s.Loads != wantLoads || s.LoadErrors != 0 || s.StaleHits != 0 {
			t.Errorf("NotFoundTTL %v: %+v, want %d loads", ttl, s, wantLoads)
		}
		if err := c.Delete(t.Context(), "k"); err != nil {
			t.Fatal(err)
		}
		wantGet(t, c, "k", returns("inserted"), "inserted")
	}
}

func TestALoadersMissOfAnotherKeyIsAFailedLoad(t *testing.T) {
	_, p := start(t, 1)
	c := newCache[string](t, p, cache.Config{TTL: time.Hour, NotFoundTTL: time.Hour})
	_, err := c.Get(t.Context(), "price", func(ctx context.Context) (string, error) {
		_, err := p.Get(ctx, "rate")
		return "", fmt.Errorf("reading the rate: %w", err)
	})
	if !errors.Is(err, client.ErrNotFound) || errors.Is(err, cache.ErrNotFound) {
		t.Errorf("got %v, want the loader's error", err)
	}
	wantGet(t, c, "price", returns("9.99"), "9.99")
}

func TestALoadersPanicReachesItsCaller(t *testing.T) {
	_, p := start(t, 1)
	c := newCache[string](t, p, cache.Config{})
	for name, get := range map[string]func(){
		"Get": func() { _, _ = c.Get(t.Context(), "k", func(context.Context) (string, error) { panic("a bug") }) },
		"GetOrLoad": func() {
			_, _ = p.GetOrLoad(t.Context(), "k", client.Loader{Load: func(context.Context) ([]byte, error) { panic("a bug") }})
		},
	} {
		func() {
			defer func() {
				got, _ := recover().(*cache.PanicError)
				if got == nil || got.Value != "a bug" || !strings.Contains(string(got.Stack), "cache_test.go") {
					t.Errorf("%s: recovered %v, want the value and the stack of the loader", name, got)
				}
			}()
			get()
		}()
	}
	wantGet(t, c, "k", returns("v"), "v")
	if s := c.Stats(); s.LoadErrors != 1 {
		t.Errorf("%+v", s)
	}
}

func TestAValueThatCannotBeDecodedIsReplaced(t *testing.T) {
	_, p := start(t, 1)
	var reported []error
	c := newCache[string](t, p, cache.Config{OnError: func(err error) { reported = append(reported, err) }})
	must[uint64](t)(p.Set(t.Context(), "k", []byte(`{"of":"an older type"}`)))
	wantGet(t, c, "k", returns("new"), "new")
	wantGet(t, c, "k", nil, "new")
	if len(reported) != 1 {
		t.Errorf("reported: %v", reported)
	}
}

func TestAValueThatCannotBeStoredIsReturnedAndReported(t *testing.T) {
	_, p := start(t, 1)
	var reported atomic.Int64
	c := newCache[string](t, p, cache.Config{Codec: cache.Raw{}, OnError: func(error) { reported.Add(1) }})
	rows := map[string]string{"small": "v", "huge": strings.Repeat("v", op.MaxValueLimit+1)}
	got, err := c.GetMany(t.Context(), []string{"small", "huge"}, func(context.Context, []string) (map[string]string, error) { return rows, nil })
	if err != nil || !maps.Equal(got, rows) || reported.Load() != 1 {
		t.Errorf("%d values, %v, with %d reports", len(got), err, reported.Load())
	}
	wantGet(t, c, "small", nil, "v")
	wantGet(t, c, "huge", returns("shrunk"), "shrunk")
}

func TestMistakesAreErrors(t *testing.T) {
	_, p := start(t, 1)
	for _, cfg := range []cache.Config{
		{TTL: -1}, {Stale: time.Hour}, {NearBytes: 1 << 20}, {Near: true, NearAge: time.Millisecond}, {Timeout: -1}, {NotFoundTTL: -1},
	} {
		if _, err := cache.New[string](t.Context(), p.Client, cfg); !errors.Is(err, client.ErrRefused) {
			t.Errorf("%+v: %v", cfg, err)
		}
	}
	c := newCache[string](t, p, cache.Config{})
	if _, err := p.Command(t.Context(), "hset", "hash", "field", "value"); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"", "hash", strings.Repeat("k", 2*op.MaxLongKey)} {
		_, one := c.Get(t.Context(), key, returns("v"))
		_, many := c.GetMany(t.Context(), []string{key}, func(context.Context, []string) (map[string]string, error) { return nil, nil })
		if !errors.Is(one, client.ErrRefused) || !errors.Is(many, client.ErrRefused) {
			t.Errorf("%.10q: %v and %v", key, one, many)
		}
	}
	c.Close()
	if _, err := c.Get(t.Context(), "k", returns("v")); !errors.Is(err, client.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}

func TestAUserWithAPrefixCanUseAllOfIt(t *testing.T) {
	cluster, first := start(t, 2)
	secret, kept := access.NewSecret()
	addUser := func(by *process, name string, rights access.Rights) *process {
		if err := direct.Of(by.Client).Change(t.Context(), clusterop.SetUser{Account: access.Account{Name: name, Secrets: []access.Secret{kept}, Rights: rights}}); err != nil {
			t.Fatal(err)
		}
		return newProcess(t, cluster, client.Config{User: name, Secret: secret})
	}
	admin := addUser(first, "ops", access.Rights{May: access.Admin})
	shop := addUser(admin, "shop", access.Rights{Grants: []access.Grant{{Prefix: "shop:", Read: true, Write: true}}})
	c := newCache[string](t, shop, cache.Config{Prefix: "shop:", Near: true})
	wantGet(t, c, "1", returns("v"), "v")
	wantGet(t, c, "1", nil, "v")
	if err := errors.Join(c.Set(t.Context(), "2", "v"), c.Delete(t.Context(), "1", "2"), c.Set(t.Context(), "2", "v"), c.Clear(t.Context(), "")); err != nil {
		t.Error(err)
	}
	wantGet(t, c, "2", returns("cleared"), "cleared")
	if err := newCache[string](t, shop, cache.Config{Prefix: "sho"}).Clear(t.Context(), ""); !errors.Is(err, client.ErrForbidden) {
		t.Errorf("clearing a shorter prefix: %v", err)
	}
	near := must[*client.Near](t)(shop.Near(t.Context(), client.NearPrefix("shop:")))
	defer near.Close()
	must[client.Value](t)(near.GetOrLoad(t.Context(), "shop:3", client.Loader{Load: returns([]byte("v"))}))

	if _, err := cache.New[string](t.Context(), shop.Client, cache.Config{Prefix: "bank:", Near: true, Timeout: patience}); !errors.Is(err, client.ErrRefused) {
		t.Errorf("the near cache of another prefix: %v", err)
	}
	claim := op.ClaimLoads{Loads: []op.Load{{Key: []byte("bank:1")}}, Owner: 1, TTL: 1000}
	if _, err := direct.Of(shop.Client).Ask(t.Context(), claim, client.Local); !errors.Is(err, client.ErrRefused) {
		t.Errorf("the lease of another prefix: %v", err)
	}
}
