package integration

import (
	"math/rand/v2"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/testkit/short"
)

// TestNoTicketIsSoldTwice is TestSimNoTicketIsSoldTwice on processes that are killed, stopped and started again.
func TestNoTicketIsSoldTwice(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := startCluster(t, 3)
	c.underFewFaults(boundedCounters(c, 4))
}

func boundedCounters(c *liveCluster, sellers int) feature {
	s := &ticketSales{t: c.t, name: "tickets", stock: 200, parts: 4}
	sell := by(sellers, func(cl *client.Client, random *rand.Rand) {
		s.sell(cl, random, 5*sellers)
		s.look(cl)
	})
	return feature{activities: []activity{sell}, check: func() { c.t.Logf("%d of %d buyers were served", s.check(c.client), len(s.sales)) }}
}
