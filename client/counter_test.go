package client_test

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server"
)

// TestCountersSellExactlyWhatThereIs: a thousand buyers of three processes want more than there is. Meanwhile answers are lost, and leaders move.
func TestCountersSellExactlyWhatThereIs(t *testing.T) {
	t.Parallel()
	nodes, _ := startLocal(t, server.LocalConfig{Nodes: 3})
	nodes.Intercept(loseEvery(7))
	const stock = 500
	for _, parts := range []int{1, 5} {
		var sold, refused atomic.Int64
		var buyers sync.WaitGroup
		name := "sold " + strconv.Itoa(parts)
		for range 3 {
			tickets := connectTo(t, nodes, client.Config{}).Counter(name, client.AtMost(stock), client.Parts(parts))
			for i := range 333 {
				buyers.Go(func() {
					n := 1 + int64(i%3)
					switch err := tickets.Add(t.Context(), n); {
					case err == nil:
						sold.Add(n)
					case errors.Is(err, client.ErrConditionNotMet):
						refused.Add(1)
					default:
						t.Error(err)
					}
					if i%50 == 0 {
						nodes.Lead(uint64(rand.N(4)+1), "n"+strconv.Itoa(rand.N(3)+1))
					}
				})
			}
		}
		buyers.Wait()
		tickets := connectTo(t, nodes, client.Config{}).Counter(name, client.AtMost(stock), client.Parts(parts))
		for _, level := range []client.Level{client.Fresh, client.Linearizable} {
			if n := must[int64](t)(tickets.Value(t.Context(), client.At(level))); n != stock || sold.Load() != stock {
				t.Errorf("%d parts: %d are sold, and buyers have %d; want %d", parts, n, sold.Load(), stock)
			}
		}
		if refused.Load() == 0 {
			t.Errorf("%d parts: nobody is refused", parts)
		}
	}
}

// TestWhatFitsNoPartIsAddedInPieces, and what fits into none of them together is refused.
func TestWhatFitsNoPartIsAddedInPieces(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{})
	stock := c.Counter("stock", client.AtLeast(0), client.AtMost(100), client.Parts(8))
	for _, tt := range []struct{ add, want int64 }{{90, 90}, {11, 90}, {-91, 90}, {-85, 5}, {-5, 0}, {-1, 0}, {100, 100}} {
		var unmet *client.ConditionError
		before := must[int64](t)(stock.Value(t.Context()))
		err := stock.Add(t.Context(), tt.add)
		if errors.As(err, &unmet) != (before == tt.want) || err != nil && (unmet == nil || unmet.Number != before) {
			t.Errorf("adding %d to %d: %v", tt.add, before, err)
		}
		if n := must[int64](t)(stock.Value(t.Context())); n != tt.want {
			t.Errorf("adding %d to %d gives %d, want %d", tt.add, before, n, tt.want)
		}
	}
	if results := must[[]client.Result](t)(c.DeleteMany(t.Context(), stock.Keys())); len(results) != 8 {
		t.Errorf("%d parts are deleted", len(results))
	}
}

// TestCountersAreOrdinaryRecords: other calls change them, too.
func TestCountersAreOrdinaryRecords(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{})
	views := c.Counter("views", client.WithTTL(time.Hour))
	if err := errors.Join(views.Add(t.Context(), 2), views.Add(t.Context(), -5), views.Add(t.Context(), 0)); err != nil {
		t.Fatal(err)
	}
	if n := must[int64](t)(c.Add(t.Context(), "views", 10)); n != 7 {
		t.Errorf("the sum is %d", n)
	}
	if ttl := must[time.Duration](t)(c.TTL(t.Context(), "views")); ttl <= 0 || ttl > time.Hour {
		t.Errorf("it lives for %v", ttl)
	}
	must[uint64](t)(c.Set(t.Context(), "views", []byte("many")))
	_, err := views.Value(t.Context())
	if add := views.Add(t.Context(), 1); !errors.Is(add, client.ErrRefused) || !errors.Is(err, client.ErrRefused) {
		t.Errorf("adding to text: %v; reading it: %v", add, err)
	}
}

func TestCountersNameWhatIsWrong(t *testing.T) {
	t.Parallel()
	_, c := startLocal(t, server.LocalConfig{})
	for name, k := range map[string]client.Counter{
		"no name":         c.Counter(""),
		"crossed bounds":  c.Counter("k", client.AtLeast(2), client.AtMost(1)),
		"no parts":        c.Counter("k", client.Parts(0)),
		"too many parts":  c.Counter("k", client.Parts(client.MaxParts+1)),
		"parts in a slot": c.Counter("{k}", client.Parts(2)),
		"parts that end":  c.Counter("k", client.Parts(2), client.WithTTL(time.Hour)),
		"a long wait":     c.Counter("k", client.CollectFor(time.Minute)),
		"a condition":     c.Counter("k", client.IfAbsent()),
	} {
		_, err := k.Value(context.Background())
		if add := k.Add(t.Context(), 1); !errors.Is(add, client.ErrRefused) || !errors.Is(err, client.ErrRefused) {
			t.Errorf("%s: adding: %v; reading: %v", name, add, err)
		}
	}
	if err := c.Counter("k").Add(t.Context(), math.MinInt64); !errors.Is(err, client.ErrRefused) {
		t.Errorf("the least integer: %v", err)
	}
}

func TestASumWithoutAnAnswerCountsOnce(t *testing.T) {
	t.Parallel()
	nodes, c := startLocal(t, server.LocalConfig{Nodes: 3})
	likes := c.Counter("likes")
	if err := likes.Add(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	var muted atomic.Bool
	nodes.Intercept(func(_ string, req op.Request) *proxy.Fault {
		if req.Op.Code() == op.CodeAdd && !muted.Swap(true) {
			return &proxy.Fault{Mute: true}
		}
		return nil
	})
	if err := likes.Add(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	if n := must[int64](t)(likes.Value(t.Context())); n != 2 {
		t.Errorf("the counter is %d, want 2", n)
	}
}
