package integration

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/short"
)

// TestSimNoTicketIsSoldTwice: buyers at all nodes buy and return tickets, while nodes die, groups are divided, and links are cut. The counter never
// leaves its bounds, it has what buyers were told, and nobody is refused while there is room.
func TestSimNoTicketIsSoldTwice(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	simulateSeeds(t, 1, sellTickets)
}

func sellTickets(t *testing.T, seed uint64) *tally {
	total := newTally()
	inFakeTime(t, func(t *testing.T) {
		c := newSimCluster(t, 3, 3)
		whole := &ticketSales{t: t, name: "whole", stock: 60, parts: 1}
		divided := &ticketSales{t: t, name: "divided", stock: 60, parts: 5}
		activity := func(s *ticketSales) func(*rand.Rand, string) {
			return func(random *rand.Rand, _ string) {
				cl := c.fromAny(random)
				if cl == nil {
					return
				}
				if s.sell(cl, random, 1+random.IntN(8)); random.IntN(4) == 0 {
					s.look(cl)
				}
			}
		}
		c.lockUnderFaults(seed, time.Duration(often(seconds))*time.Second/3, activity(whole), activity(divided))
		for _, s := range []*ticketSales{whole, divided} {
			sold := s.check(c.from("n1"))
			total.operations[done] += sold
			total.operations[refused] += len(s.sales) - sold
		}
		c.checkDigests()
	})
	return total
}
