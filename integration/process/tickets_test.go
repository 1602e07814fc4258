package process

import (
	"math/rand/v2"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// TestNoTicketIsSoldTwice is TestSimNoTicketIsSoldTwice on processes that are killed, stopped and started again.
func TestNoTicketIsSoldTwice(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := livecluster.Start(t, 3)
	underFewFaults(c, boundedCounters(c, 4))
}

func boundedCounters(c *livecluster.Cluster, sellers int) feature {
	s := &workload.TicketSales{T: c.T, Name: "tickets", Stock: 200, Parts: 4}
	sell := by(sellers, func(cl *client.Client, random *rand.Rand) {
		s.Sell(cl, random, 5*sellers)
		s.Look(cl)
	})
	return feature{activities: []activity{sell}, check: func() { c.T.Logf("%d of %d buyers were served", s.Check(c.Client), len(s.Sales)) }}
}
