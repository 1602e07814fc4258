package data

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// TestSimNoTicketIsSoldTwice: buyers at all nodes buy and return tickets, while nodes die, groups are divided, and links are cut. The counter never
// leaves its bounds, it has what buyers were told, and nobody is refused while there is room.
func TestSimNoTicketIsSoldTwice(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	simcluster.RunSeeds(t, 1, sellTickets)
}

func sellTickets(t *testing.T, seed uint64) *workload.Tally {
	total := workload.NewTally()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.New(t, 3, 3)
		whole := &workload.TicketSales{T: t, Name: "whole", Stock: 60, Parts: 1}
		divided := &workload.TicketSales{T: t, Name: "divided", Stock: 60, Parts: 5}
		activity := func(s *workload.TicketSales) func(*rand.Rand, string) {
			return func(random *rand.Rand, _ string) {
				cl := c.FromAny(random)
				if cl == nil {
					return
				}
				if s.Sell(cl, random, 1+random.IntN(8)); random.IntN(4) == 0 {
					s.Look(cl)
				}
			}
		}
		lockUnderFaults(c, seed, time.Duration(suite.Often(suite.SimSeconds))*time.Second/3, activity(whole), activity(divided))
		for _, s := range []*workload.TicketSales{whole, divided} {
			sold := s.Check(c.From("n1"))
			total.Operations[workload.Done] += sold
			total.Operations[workload.Refused] += len(s.Sales) - sold
		}
		c.CheckDigests()
	})
	return total
}
