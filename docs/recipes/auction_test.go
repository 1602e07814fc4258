package recipes

import (
	"context"
	"errors"
	"strconv"
	"testing"

	"github.com/ringraft/ringraft/client"
)

// bidNaively looks at the highest bid, and replaces it.
func bidNaively(ctx context.Context, c *client.Client, bid int, think func()) error {
	v, err := c.Get(ctx, "bid")
	if err != nil {
		return err
	}
	highest, err := strconv.Atoi(string(v.Bytes))
	think()
	if err != nil || bid <= highest {
		return err
	}
	_, err = c.Set(ctx, "bid", []byte(strconv.Itoa(bid)))
	return err
}

var errTooLow = errors.New("the bid is too low")

// bidHigher replaces the highest bid by a higher one. It retries after a concurrent bid.
func bidHigher(ctx context.Context, c *client.Client, bid int) error {
	_, _, err := c.Update(ctx, "bid", func(old client.Value, found bool) ([]byte, error) {
		highest, _ := strconv.Atoi(string(old.Bytes))
		if bid <= highest {
			return nil, errTooLow
		}
		return []byte(strconv.Itoa(bid)), nil
	}, client.Tries(100))
	return err
}

func TestAuction(t *testing.T) {
	k := newKitchen(t)
	k.set("bid", "1")
	// The bid of 90 is written first, and then replaced by the one of 50.
	high := make(chan struct{})
	together(2, func(i int, think func()) {
		err := bidNaively(t.Context(), k.c, 90-40*i, func() {
			if think(); i == 1 {
				<-high
			}
		})
		if err != nil {
			t.Error(err)
		}
		if i == 0 {
			close(high)
		}
	})
	k.want("bid", "50")

	k.set("bid", "1")
	together(20, func(i int, _ func()) {
		if err := bidHigher(t.Context(), k.c, 10+i); err != nil && !errors.Is(err, errTooLow) {
			t.Error(err)
		}
	})
	k.want("bid", "29")
}
