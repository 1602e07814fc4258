package workload

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
)

// TicketSales are sales and returns of tickets, on one counter. Many buyers ask at the same time.
type TicketSales struct {
	T     *testing.T
	Name  string
	Stock int64
	Parts int

	mu    sync.Mutex
	Sales []ticketSale
}

// ticketSale is what a buyer was told about n tickets. He returns them if n is negative.
type ticketSale struct {
	n            int64
	begun, ended time.Time
	outcome      Outcome
}

func (s *TicketSales) counter(cl *client.Client) client.Counter {
	return cl.Counter(s.Name, client.AtLeast(0), client.AtMost(s.Stock), client.Parts(s.Parts))
}

// Sell has some buyers ask one client at the same time. Some of them are in a hurry.
func (s *TicketSales) Sell(cl *client.Client, random *rand.Rand, buyers int) {
	var all sync.WaitGroup
	for range buyers {
		n, patience := 1+random.Int64N(4), time.Duration(1+random.IntN(10_000))*time.Millisecond
		if random.IntN(3) == 0 {
			n = -n
		}
		all.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			defer cancel()
			sale := ticketSale{n: n, begun: time.Now(), outcome: Done}
			switch err := s.counter(cl).Add(ctx, n); {
			case errors.Is(err, client.ErrConditionNotMet):
				sale.outcome = Refused
			case errors.Is(err, client.ErrUnavailable): // nothing happened
				return
			case errors.Is(err, client.ErrUnknownOutcome):
				sale.outcome = Unknown
			case err != nil:
				s.T.Errorf("%d tickets: %v", n, err)
			}
			sale.ended = time.Now()
			s.mu.Lock()
			defer s.mu.Unlock()
			s.Sales = append(s.Sales, sale)
		})
	}
	all.Wait()
}

// Look reads how many are sold at one moment.
func (s *TicketSales) Look(cl *client.Client) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if n, err := s.counter(cl).Value(ctx, client.At(client.Linearizable)); !Failed(s.T, err) && (n < 0 || n > s.Stock) {
		s.T.Errorf("%d tickets of %d are sold", n, s.Stock)
	}
}

// Check compares what buyers were told with the counter, and looks for buyers who were refused without a reason.
func (s *TicketSales) Check(cl *client.Client) (sold int) {
	s.T.Helper()
	n, err := s.counter(cl).Value(context.Background(), client.At(client.Linearizable))
	if err != nil {
		s.T.Fatal(err)
	}
	now := time.Now()
	least, most := s.between(now.Add(1), now)
	if n < least || n > most || n < 0 || n > s.Stock {
		s.T.Errorf("%d tickets of %d are sold, and buyers have %d to %d", n, s.Stock, least, most)
	}
	for _, sale := range s.Sales {
		if sale.outcome != Refused {
			sold++
			continue
		}
		least, most := s.between(sale.begun, sale.ended)
		if sale.n > 0 && most+sale.n <= s.Stock || sale.n < 0 && least+sale.n >= 0 {
			s.T.Errorf("a buyer of %d is refused while %d to %d of %d are sold", sale.n, least, most, s.Stock)
		}
	}
	return sold
}

// between returns how many may have been sold at some moment in this time.
func (s *TicketSales) between(begin, end time.Time) (least, most int64) {
	for _, sale := range s.Sales {
		if sale.outcome == Refused || sale.begun.After(end) {
			continue
		}
		sure := sale.outcome == Done && sale.ended.Before(begin)
		if sale.n > 0 || sure {
			most += sale.n
		}
		if sale.n < 0 || sure {
			least += sale.n
		}
	}
	return least, most
}
