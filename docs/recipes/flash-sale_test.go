package recipes

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
)

// holdNaively takes a piece out of the stock when somebody clicks. Whoever does not pay should give it back.
func holdNaively(ctx context.Context, c *client.Client) (held bool, err error) {
	_, err = c.Add(ctx, "stock", -1, client.AtLeast(0))
	if errors.Is(err, client.ErrConditionNotMet) {
		return false, nil
	}
	return err == nil, err
}

const (
	pieces = 100
	clicks = 130
	toPay  = 10 * time.Minute
)

// holdPiece reserves an item while the customer pays. The hold expires automatically.
func holdPiece(ctx context.Context, c *client.Client) (r client.Reservation, held bool, err error) {
	r, err = c.Reserve(ctx, "sale", toPay, client.Units(1, pieces))
	if errors.Is(err, client.ErrBusy) {
		return r, false, nil
	}
	return r, err == nil, err
}

// pay turns the hold into an order, unless it has expired.
func pay(ctx context.Context, c *client.Client, r client.Reservation, order string) error {
	return c.Confirm(ctx, []client.Reservation{r}, client.SetOp(order, []byte("paid"), client.Protected()))
}

func TestFlashSale(t *testing.T) {
	k := newKitchen(t)
	k.set("tickets", strconv.Itoa(pieces))
	if n := atOnce(t, func(think func()) (bool, error) { return sellNaively(t.Context(), k.c, think) }); n != clicks {
		t.Errorf("the usual code has sold %d of %d pieces, want %d", n, pieces, clicks)
	}
	k.set("stock", strconv.Itoa(pieces))
	for range pieces { // all customers click, and close the window
		_, err := holdNaively(t.Context(), k.c)
		k.must(err)
	}
	k.nodes.Advance(time.Hour)
	if held, err := holdNaively(t.Context(), k.c); held || err != nil {
		t.Errorf("other usual code has a piece left: %v, %v", held, err)
	}

	var mu sync.Mutex
	var last client.Reservation
	hold := func(func()) (bool, error) {
		r, held, err := holdPiece(t.Context(), k.c)
		if held {
			mu.Lock()
			defer mu.Unlock()
			last = r
		}
		return held, err
	}
	if n := atOnce(t, hold); n != pieces {
		t.Errorf("%d of %d pieces are held", n, pieces)
	}
	k.must(pay(t.Context(), k.c, last, "order/1"))
	k.nodes.Advance(toPay)
	if n := atOnce(t, hold); n != pieces-1 {
		t.Errorf("%d pieces are held of the %d that were not paid", n, pieces-1)
	}
	k.want("order/1", "paid")
}

// atOnce has all customers click at once, and returns how many have got a piece.
func atOnce(t *testing.T, get func(think func()) (bool, error)) int {
	var got atomic.Int64
	together(clicks, func(_ int, think func()) {
		if ok, err := get(think); err != nil {
			t.Error(err)
		} else if ok {
			got.Add(1)
		}
	})
	return int(got.Load())
}
