package recipes

import (
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/ringraft/ringraft/client"
)

// sellNaively reads the number, and writes one less.
func sellNaively(ctx context.Context, c *client.Client, think func()) (sold bool, err error) {
	v, err := c.Get(ctx, "tickets")
	if err != nil {
		return false, err
	}
	left, err := strconv.Atoi(string(v.Bytes))
	think()
	if err != nil || left == 0 {
		return false, err
	}
	_, err = c.Set(ctx, "tickets", []byte(strconv.Itoa(left-1)))
	return err == nil, err
}

// sellTicket takes one ticket, if there is one.
func sellTicket(ctx context.Context, c *client.Client) (sold bool, err error) {
	_, err = c.Add(ctx, "tickets", -1, client.AtLeast(0))
	if errors.Is(err, client.ErrConditionNotMet) {
		return false, nil // sold out
	}
	return err == nil, err
}

func TestTheLastTicket(t *testing.T) {
	k := newKitchen(t)
	for _, test := range []struct {
		sell func(think func()) (bool, error)
		want int64
	}{
		{func(think func()) (bool, error) { return sellNaively(t.Context(), k.c, think) }, 10}, // the one ticket is sold ten times
		{func(func()) (bool, error) { return sellTicket(t.Context(), k.c) }, 1},
	} {
		k.set("tickets", "1")
		var sold atomic.Int64
		together(10, func(_ int, think func()) {
			if ok, err := test.sell(think); err != nil {
				t.Error(err)
			} else if ok {
				sold.Add(1)
			}
		})
		if sold.Load() != test.want {
			t.Errorf("%d tickets were sold, want %d", sold.Load(), test.want)
		}
	}
}
