package cache_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/cache"
	"github.com/ringraft/ringraft/client"
)

// One key's trouble stays with that key.

func TestNotFoundOfABatchHidesNoRow(t *testing.T) {
	_, p := start(t, 2)
	c := newCache[string](t, p, cache.Config{NotFoundTTL: time.Hour})
	ghost := func(context.Context, []string) (map[string]string, error) {
		return nil, fmt.Errorf("user ghost: %w", cache.ErrNotFound)
	}
	_, err := c.GetMany(t.Context(), []string{"1", "ghost"}, ghost)
	if err == nil || errors.Is(err, cache.ErrNotFound) {
		t.Errorf("got %v, want a failure", err)
	}
	wantGet(t, c, "1", returns("ann"), "ann")
	got, err := c.GetMany(t.Context(), []string{"1", "ghost"}, ghost)
	if err != nil || !maps.Equal(got, map[string]string{"1": "ann"}) {
		t.Errorf("got %v, %v when only the missing row is loaded", got, err)
	}
}

func TestNotFoundOfAnotherRowIsNotCached(t *testing.T) {
	_, p := start(t, 1)
	c := newCache[string](t, p, cache.Config{NotFoundTTL: time.Hour})
	_, err := c.Get(t.Context(), "user", func(ctx context.Context) (string, error) { return c.Get(ctx, "team", nil) })
	if !errors.Is(err, cache.ErrNotFound) {
		t.Errorf("got %v, want the loader's error", err)
	}
	wantGet(t, c, "user", returns("ann"), "ann")
}

func TestARowThatCannotBeEncodedFailsAlone(t *testing.T) {
	_, p := start(t, 1)
	c := newCache[float64](t, p, cache.Config{})
	got, err := c.GetMany(t.Context(), []string{"bad", "good"}, func(context.Context, []string) (map[string]float64, error) {
		return map[string]float64{"bad": math.NaN(), "good": 1}, nil
	})
	if err == nil || !maps.Equal(got, map[string]float64{"good": 1}) {
		t.Errorf("got %v, %v; want the good row and an error", got, err)
	}
	if got, err := c.Get(t.Context(), "good", nil); got != 1 {
		t.Errorf("the good row is stored as %v, %v", got, err)
	}
}

func TestARefusedKeyFailsNoOtherOfItsRequest(t *testing.T) {
	_, p := start(t, 1)
	c := newCache[string](t, p, cache.Config{})
	must[client.Answer](t)(p.Command(t.Context(), "hset", "hash", "field", "value"))
	want := map[string]string{"a": "a", "b": "b"}
	got, err := c.GetMany(t.Context(), []string{"a", "hash", "", "b"}, func(context.Context, []string) (map[string]string, error) { return want, nil })
	if !errors.Is(err, client.ErrRefused) || !maps.Equal(got, want) {
		t.Errorf("got %v, %v; want the other rows and a refusal", got, err)
	}
}

// Each first load begins, and ends once a second caller has missed the key.
func TestACallerThatWaitsLoadsWhatItCannotUse(t *testing.T) {
	cluster, p := start(t, 1)
	other := newProcess(t, cluster, client.Config{})
	for name, first := range map[string]func(c *cache.Cache[string], pause func()){
		"the error of a batch": func(c *cache.Cache[string], pause func()) {
			_, _ = c.GetMany(t.Context(), []string{"k", "poison"}, func(context.Context, []string) (map[string]string, error) {
				pause()
				return nil, errors.New("the row poison is damaged")
			})
		},
		"the end of another context": func(c *cache.Cache[string], pause func()) {
			request, leave := context.WithCancel(t.Context())
			defer leave()
			_, _ = c.Get(request, "k", func(context.Context) (string, error) {
				pause()
				leave()
				return "", request.Err()
			})
		},
		"another type": func(_ *cache.Cache[string], pause func()) {
			_, _ = newCache[int](t, other, cache.Config{Prefix: "another type"}).Get(t.Context(), "k", func(context.Context) (int, error) {
				pause()
				return 1, nil
			})
		},
	} {
		c := newCache[string](t, p, cache.Config{Prefix: name, OnError: func(error) {}})
		var second sync.WaitGroup
		first(c, func() {
			misses := c.Stats().Misses
			second.Go(func() { wantGet(t, c, "k", returns(name), name) })
			waitUntil(t, func() bool { return c.Stats().Misses > misses })
			must[bool](t)(p.Delete(t.Context(), "gives the caller time to join"))
		})
		second.Wait()
	}
}
