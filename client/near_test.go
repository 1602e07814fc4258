package client_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/server"
)

// TestKeptValuesFollowTheirChanges, whatever the change is.
func TestKeptValuesFollowTheirChanges(t *testing.T) {
	t.Parallel()
	nodes, c := startLocal(t, server.LocalConfig{Slots: testhash.Hash().String()})
	other := connectTo(t, nodes, client.Config{})
	near := must[*client.Near](t)(c.Near(t.Context(), client.NearAge(time.Minute)))
	t.Cleanup(near.Close)
	becomes := func(want string) {
		t.Helper()
		waitUntil(t, func() bool {
			v, err := near.Get(t.Context(), "k")
			if err != nil && !errors.Is(err, client.ErrNotFound) {
				t.Fatal(err)
			}
			return string(v.Bytes) == want
		})
	}
	becomes("")
	for _, value := range []string{"1", "2", strings.Repeat("v", 100_000)} {
		if _, err := other.Set(t.Context(), "k", []byte(value)); err != nil {
			t.Fatal(err)
		}
		becomes(value)
	}
	if _, err := other.Delete(t.Context(), "k"); err != nil {
		t.Fatal(err)
	}
	becomes("")
	if _, err := other.Set(t.Context(), "k", []byte("short"), client.WithTTL(time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	becomes("")
}

// TestKeptValuesHaveABound: those that are not used go first.
func TestKeptValuesHaveABound(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{Slots: testhash.Hash().String()})
	const bytes = 1 << 20
	near := must[*client.Near](t)(c.Near(t.Context(), client.NearBytes(bytes)))
	t.Cleanup(near.Close)
	for i := range 1000 {
		key := fmt.Sprint(i)
		if _, err := c.Set(t.Context(), key, make([]byte, 4000)); err != nil {
			t.Fatal(err)
		}
		if _, err := near.Get(t.Context(), key); err != nil {
			t.Fatal(err)
		}
	}
	if got := near.Bytes(); got > bytes || got < bytes/2 {
		t.Errorf("%d bytes are kept; at most %d may be", got, bytes)
	}
	for _, bad := range []client.NearOption{client.NearAge(time.Millisecond), client.NearBytes(0)} {
		if _, err := c.Near(t.Context(), bad); !errors.Is(err, client.ErrRefused) {
			t.Errorf("%v", err)
		}
	}
}

func TestAClosedNearKeepsNothing(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{Slots: testhash.Hash().String()})
	near := must[*client.Near](t)(c.Near(t.Context(), client.NearAge(time.Hour)))
	for _, value := range []string{"before", "after"} {
		if _, err := c.Set(t.Context(), "key", []byte(value)); err != nil {
			t.Fatal(err)
		}
		if v, err := near.Get(t.Context(), "key"); err != nil || string(v.Bytes) != value {
			t.Errorf("got %q, %v; want %q", v.Bytes, err, value)
		}
		near.Close()
		if got := near.Bytes(); got != 0 {
			t.Errorf("%d bytes are kept after Close", got)
		}
	}
}

func BenchmarkKeptValues(b *testing.B) {
	nodes := server.NewLocal(b, server.LocalConfig{Slots: testhash.Hash().String()})
	c := connectTo(b, nodes, client.Config{})
	near, err := c.Near(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	defer near.Close()
	keys := make([]string, 1000)
	for i := range keys {
		keys[i] = fmt.Sprint("key-", i)
		if _, err := c.Set(b.Context(), keys[i], []byte("value")); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportAllocs()
	i := 0
	for b.Loop() {
		if _, err := near.Get(b.Context(), keys[i%len(keys)]); err != nil {
			b.Fatal(err)
		}
		i++
	}
}
