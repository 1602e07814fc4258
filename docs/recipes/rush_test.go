package recipes

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ringraft/ringraft/client"
)

// buyAnywhere buys a ticket from one of eight stocks, chosen at random.
func buyAnywhere(ctx context.Context, c *client.Client, random *rand.Rand) (bought bool, err error) {
	_, err = c.Add(ctx, fmt.Sprint("stock/", random.IntN(8)), -1, client.AtLeast(0))
	if errors.Is(err, client.ErrConditionNotMet) {
		return false, nil
	}
	return err == nil, err
}

// ticketsSold counts sold tickets. It needs no setup.
func ticketsSold(c *client.Client) client.Counter {
	return c.Counter("concert/sold", client.AtMost(1000), client.Parts(8))
}

// buyTickets buys n tickets, if enough are left.
func buyTickets(ctx context.Context, c *client.Client, n int64) (bought bool, err error) {
	err = ticketsSold(c).Add(ctx, n)
	if errors.Is(err, client.ErrConditionNotMet) {
		return false, nil // too few are left in total
	}
	return err == nil, err
}

func TestTenThousandBuyersAtOnce(t *testing.T) {
	k := newKitchen(t)
	for i := range 8 {
		k.set(fmt.Sprint("stock/", i), "1")
	}
	random := rand.New(rand.NewPCG(1, 1)) // the same in each run
	refused := 0                          // by the usual code, before all eight are sold
	for sold := 0; sold < 8; {
		bought, err := buyAnywhere(t.Context(), k.c, random)
		k.must(err)
		if bought {
			sold++
		} else {
			refused++
		}
	}
	if refused == 0 {
		t.Error("the usual code refuses nobody while there are tickets")
	}

	var buyers sync.WaitGroup
	var sold atomic.Int64
	for range 10_000 {
		buyers.Go(func() {
			if bought, err := buyTickets(t.Context(), k.c, 1); err != nil {
				t.Error(err)
			} else if bought {
				sold.Add(1)
			}
		})
	}
	buyers.Wait()
	if n, err := ticketsSold(k.c).Value(t.Context()); n != 1000 || sold.Load() != 1000 || err != nil {
		t.Errorf("%d tickets are sold, and buyers have %d, %v", n, sold.Load(), err)
	}
}
