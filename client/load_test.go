package client_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/server"
)

// TestOneOfManyCallersLoads a value that is not there: ten clients with a thousand callers each.
func TestOneOfManyCallersLoads(t *testing.T) {
	t.Parallel()
	local, _ := startLocal(t, server.LocalConfig{Nodes: 3})
	var loads atomic.Int64
	loader := client.Loader{TTL: time.Hour, Load: func(context.Context) ([]byte, error) {
		return fmt.Append(nil, loads.Add(1)), nil
	}}
	var all sync.WaitGroup
	for range 10 {
		c := connectTo(t, local, client.Config{})
		for range 1000 {
			all.Go(func() {
				if v, err := c.GetOrLoad(t.Context(), "popular", loader); err != nil || string(v.Bytes) != "1" {
					t.Errorf("%q, %v", v.Bytes, err)
				}
			})
		}
	}
	all.Wait()
	if n := loads.Load(); n != 1 {
		t.Errorf("%d loads", n)
	}
}

// TestStaleValuesAreUsedWhileOneLoads.
func TestStaleValuesAreUsedWhileOneLoads(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{})
	_, err := c.Set(t.Context(), "k", []byte("old"), client.WithTTL(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	loading, goOn := make(chan struct{}), make(chan struct{})
	loader := client.Loader{TTL: 3 * time.Hour, Stale: 2 * time.Hour, Load: func(context.Context) ([]byte, error) {
		close(loading)
		<-goOn
		return []byte("new"), nil
	}}
	loaded := make(chan client.Value)
	go func() {
		v, err := c.GetOrLoad(t.Context(), "k", loader)
		if err != nil {
			t.Error(err)
		}
		loaded <- v
	}()
	<-loading
	if v, err := c.GetOrLoad(t.Context(), "k", loader); err != nil || string(v.Bytes) != "old" {
		t.Errorf("%q, %v, want the old value", v.Bytes, err)
	}
	close(goOn)
	if v := <-loaded; string(v.Bytes) != "new" || v.TTL > 5*time.Hour || v.TTL < 4*time.Hour+40*time.Minute {
		t.Errorf("%q for %v", v.Bytes, v.TTL)
	}
	if v, err := c.GetOrLoad(t.Context(), "k", loader); err != nil || string(v.Bytes) != "new" {
		t.Errorf("%q, %v", v.Bytes, err)
	}
}

// TestALoadThatFailsIsTriedAgain by whoever comes next. One without callers ends.
func TestALoadThatFailsIsTriedAgain(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{})
	broken := errors.New("the database is down")
	load := func(value string, err error) client.Loader {
		return client.Loader{Load: func(context.Context) ([]byte, error) { return []byte(value), err }}
	}
	if _, err := c.GetOrLoad(t.Context(), "k", load("", broken)); !errors.Is(err, broken) {
		t.Errorf("%v, want %v", err, broken)
	}
	left, leave := context.WithCancel(t.Context())
	ended := make(chan struct{})
	if _, err := c.GetOrLoad(left, "k", client.Loader{Load: func(ctx context.Context) ([]byte, error) {
		leave()
		<-ctx.Done()
		close(ended)
		return nil, ctx.Err()
	}}); !errors.Is(err, context.Canceled) {
		t.Errorf("%v", err)
	}
	<-ended
	if v, err := c.GetOrLoad(t.Context(), "k", load("v", nil)); err != nil || string(v.Bytes) != "v" || v.TTL != 0 {
		t.Errorf("%+v, %v", v, err)
	}
	for name, l := range map[string]client.Loader{"no function": {}, "negative": {Load: load("", nil).Load, TTL: -1}, "for ever and stale": {Load: load("", nil).Load, Stale: 1}} {
		if _, err := c.GetOrLoad(t.Context(), "none", l); !errors.Is(err, client.ErrRefused) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestALoadedValueReplacesNoNewerOne: somebody changes the database and the key while the old value is being loaded.
func TestALoadedValueReplacesNoNewerOne(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{})
	for key, test := range map[string]struct {
		stale     bool
		meanwhile client.Op
		want      string
	}{
		"missing":     {false, client.SetOp("missing", []byte("newer")), "newer"},
		"stale":       {true, client.SetOp("stale", []byte("newer")), "newer"},
		"never there": {false, client.DeleteOp("never there"), ""},
		"deleted":     {true, client.DeleteOp("deleted"), ""},
	} {
		if test.stale {
			if _, err := c.Set(t.Context(), key, []byte("stale"), client.WithTTL(time.Hour)); err != nil {
				t.Fatal(err)
			}
		}
		v, err := c.GetOrLoad(t.Context(), key, client.Loader{TTL: time.Hour, Stale: time.Hour, Load: func(ctx context.Context) ([]byte, error) {
			_, err := c.Do(ctx, test.meanwhile)
			return []byte("loaded"), err
		}})
		if err != nil || string(v.Bytes) != "loaded" {
			t.Errorf("%s: the caller gets %q, %v, want what was loaded", key, v.Bytes, err)
		}
		if v, err := c.Get(t.Context(), key); string(v.Bytes) != test.want {
			t.Errorf("%s: the key has %q, %v, want %q", key, v.Bytes, err, test.want)
		}
	}
}

func TestAStaleValueServesIfItsRefreshFails(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{})
	must[uint64](t)(c.Set(t.Context(), "k", []byte("stale"), client.WithTTL(time.Hour)))
	failing := client.Loader{TTL: time.Hour, Stale: time.Hour, Load: func(context.Context) ([]byte, error) { return nil, errors.New("down") }}
	for range 3 {
		if v, err := c.GetOrLoad(t.Context(), "k", failing); err != nil || string(v.Bytes) != "stale" {
			t.Errorf("got %q, %v; want the stale value", v.Bytes, err)
		}
	}
}

func TestARefreshThatFindsNoRowRemovesTheStaleValue(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{})
	must[uint64](t)(c.Set(t.Context(), "token", []byte("valid"), client.WithTTL(time.Hour)))
	revoked := fmt.Errorf("the token is revoked: %w", client.ErrNotFound)
	loader := client.Loader{TTL: time.Hour, Stale: time.Hour, Load: func(context.Context) ([]byte, error) { return nil, revoked }}
	for range 2 {
		if v, err := c.GetOrLoad(t.Context(), "token", loader); !errors.Is(err, revoked) {
			t.Errorf("got %q, %v; want the loader's error", v.Bytes, err)
		}
	}
	if v, err := c.Get(t.Context(), "token"); !errors.Is(err, client.ErrNotFound) {
		t.Errorf("the key still has %q, %v", v.Bytes, err)
	}
}
