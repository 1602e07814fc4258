package cache_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/cache"
	"github.com/ringraft/ringraft/client"
)

func TestANearCacheSeesItsOwnWritesAtOnce(t *testing.T) {
	_, p := start(t, 2)
	c := newCache[int](t, p, cache.Config{Prefix: "n:", Near: true, NearAge: time.Hour})
	ctx := t.Context()
	var stopped atomic.Bool
	var readers sync.WaitGroup
	defer readers.Wait()
	defer stopped.Store(true)
	readers.Go(func() { // its reads overlap the writes
		for !stopped.Load() {
			_, _ = c.Get(ctx, "k", nil)
			time.Sleep(50 * time.Microsecond)
		}
	})
	for i := range 300 {
		var err error
		switch i % 4 {
		case 0:
			err = c.Set(ctx, "k", i)
		case 1:
			_, err = p.SetMany(ctx, []client.Pair{{Key: "n:k", Value: fmt.Append(nil, i)}})
		case 2:
			_, err = p.Txn(ctx, client.Txn{Then: []client.Op{client.SetOp("n:k", fmt.Append(nil, i))}})
		default:
			err = c.Delete(ctx, "k")
		}
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			got, err := c.Get(ctx, "k", nil)
			if i%4 == 3 && !errors.Is(err, cache.ErrNotFound) || i%4 != 3 && got != i {
				t.Fatalf("write %d: got %d, %v", i, got, err)
			}
		}
	}
	if c.Stats().NearHits == 0 {
		t.Error("no read was a near hit")
	}
}

type countingConn struct {
	net.Conn
	received *atomic.Int64
}

func (c countingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.received.Add(int64(n))
	return n, err
}

func TestANearCacheHearsOnlyTheNamesUnderItsPrefix(t *testing.T) {
	cluster, writer := start(t, 1)
	var received atomic.Int64
	p := newProcess(t, cluster, client.Config{Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return countingConn{conn, &received}, err
	}})
	c := newCache[string](t, p, cache.Config{Prefix: "mine:", Codec: cache.Raw{}, Near: true, NearAge: time.Hour})
	wantGet(t, c, "last", returns("old"), "old")
	waitUntil(t, func() bool {
		got, err := c.GetMany(t.Context(), []string{"last"}, nil)
		return err != nil || got["last"] == "old" && c.Stats().NearHits > 0
	})
	before := received.Load()
	var pairs []client.Pair
	for i := range 100 {
		pairs = append(pairs, client.Pair{Key: fmt.Sprint("mine:", i), Value: make([]byte, 1000)}, client.Pair{Key: fmt.Sprintf("theirs:%01000d", i)})
	}
	must[[]client.Result](t)(writer.SetMany(t.Context(), append(pairs, client.Pair{Key: "mine:last", Value: []byte("new")})))
	waitUntil(t, func() bool { return must[string](t)(c.Get(t.Context(), "last", nil)) == "new" })
	if n := received.Load() - before; n > 20_000 {
		t.Errorf("it has received %d bytes for 100 changed keys", n)
	}
}
