package placement

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/rule"
)

// lendingCache is a model of groups that evict at their limits, or refuse writes there. Each node has 1000 MiB.
type lendingCache struct {
	Map
	t       *testing.T
	bytes   map[uint64]int64
	keeps   bool // nothing may be evicted
	evicted int64
}

func newLendingCache(t *testing.T, groups, nodes int) *lendingCache {
	m := sizedMap(t, groups, slices.Repeat([]int64{1000}, nodes)...)
	m.FeatureLevel = op.NewestFeatures
	return &lendingCache{Map: m.WithLimits(), t: t, bytes: map[uint64]int64{}}
}

func (c *lendingCache) take(m Map, err error) {
	c.t.Helper()
	if err != nil || m.Check() != nil {
		c.t.Fatal(err, m.Check())
	}
	c.Map = m.WithLimits()
	for group, bytes := range c.bytes {
		if excess := bytes - c.limit(c.Map, group); excess > 0 && !c.keeps {
			c.evicted += excess
			c.bytes[group] -= excess
		}
	}
}

// limit returns the group's limit, or its part of the one quota if that is lower.
func (c *lendingCache) limit(m Map, group uint64) int64 {
	quotas := op.NewGroupRules(m.Rules, m.Slots.Count(group)).WithQuotas(m.QuotasOf(group)).Quotas()
	return slices.Min(append(quotas, m.MaxBytesOf(group)))
}

func (c *lendingCache) report() Report {
	r := Report{Logical: map[uint64]int64{}, Usage: map[uint64]Usage{}}
	for _, g := range c.Groups {
		u := Usage{Bytes: c.bytes[g.ID], Prefixes: map[string]int64{"p": c.bytes[g.ID]}}
		if c.keeps {
			u.Kept = u.Bytes
			u.KeptPrefixes = u.Prefixes
		}
		r.Usage[g.ID] = u
		r.Logical[g.ID] = u.Bytes
	}
	return r
}

// write adds as many of so many MiB to a group as fit, and lets the loans settle. A negative number deletes.
func (c *lendingCache) write(group uint64, mib int64) {
	c.t.Helper()
	most := max(c.limit(c.Map, group), c.bytes[group])
	c.bytes[group] = min(max(c.bytes[group]+mib<<20, 0), most)
	for range 10 {
		division, due := NewPlanner(c.Map, c.report()).NextDivision()
		if !due {
			return
		}
		c.take(c.WithDivision(division), nil)
	}
	c.t.Fatalf("the loans for %v do not settle", c.bytes)
}

func TestOneGroupBorrowsMostOfTheMemoryAndReturnsIt(t *testing.T) {
	t.Parallel()
	for _, size := range []int64{1000, 400} {
		c := newLendingCache(t, 4, 3)
		if size < 1000 {
			c.take(c.WithRule(rule.Rule{Prefix: "p", MaxBytes: size << 20}))
		}
		for range 47 {
			c.write(1, size/50)
		}
		if want := size * 94 / 100; c.bytes[1]>>20 != want || c.evicted > 0 {
			t.Errorf("group 1 holds %d MiB, want %d", c.bytes[1]>>20, want)
		}
		for i := range uint64(60) {
			c.write(2+i%3, size/50)
		}
		for _, g := range c.Groups {
			if c.bytes[g.ID]>>20 != size/4 || g.Loans != nil {
				t.Errorf("group %d of a full cache holds %d of %d MiB, with the loans %v", g.ID, c.bytes[g.ID]>>20, size, g.Loans)
			}
		}
	}
}

func TestEvenlyFilledCacheGetsNoLoans(t *testing.T) {
	t.Parallel()
	c := newLendingCache(t, 4, 3)
	epoch := c.Epoch
	for i := range uint64(200) {
		c.write(1+i%4, 5)
	}
	for i := range uint64(20) { // keys expire, and others take their place
		c.write(1+i%4, -15)
		c.write(1+i%4, 15)
	}
	if c.Epoch != epoch {
		t.Errorf("the map has changed %d times", c.Epoch-epoch)
	}
}

func TestLoansFitIntoEachNodeAndLeaveLendersTheirShares(t *testing.T) {
	t.Parallel()
	for seed := range uint64(8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			c := newLendingCache(t, 4+random.IntN(4), 3+random.IntN(4))
			c.keeps = seed%2 == 0
			shares := c.limits()
			most := int64(1000)
			if c.keeps {
				most += 1000 / 64 // see loanTolerance
			}
			var group uint64
			for i := range 200 {
				if i%20 == 0 {
					group = 1 + random.Uint64N(uint64(len(c.Groups)))
				}
				c.write(group, random.Int64N(70)-15)
				for _, n := range c.Nodes {
					if held := inMemory(c.Map, n.ID, c.bytes); held>>20 > most {
						t.Fatalf("step %d: %s holds %d MiB", i, n.ID, held>>20)
					}
				}
				stuck := c.keeps && slices.ContainsFunc(c.Groups, func(g Group) bool { return c.bytes[g.ID] > shares[g.ID] })
				for _, g := range c.Groups {
					if !stuck && c.memoryLoan(g.ID) < 0 {
						t.Fatalf("step %d: group %d has less than its share", i, g.ID)
					}
				}
			}
		})
	}
}

func TestLoansStayWhileAGroupDoesNotReport(t *testing.T) {
	t.Parallel()
	c := newLendingCache(t, 4, 3)
	c.write(1, 200)
	c.write(1, 400)
	for _, g := range c.Groups {
		r := c.report()
		delete(r.Usage, g.ID)
		if division, due := NewPlanner(c.Map, r).NextDivision(); due {
			t.Errorf("without group %d: %v", g.ID, division)
		}
	}
}

func TestBorrowerWithAnOutdatedSnapshotReturnsItsLoan(t *testing.T) {
	t.Parallel()
	c := newLendingCache(t, 2, 3)
	c.write(1, 400)
	c.write(1, 400)
	r := Report{Shedding: map[uint64]Usage{1: {Bytes: 800 << 20}}, Usage: map[uint64]Usage{2: {Bytes: 500 << 20}}}
	division, _ := NewPlanner(c.Map, r).NextDivision()
	if !c.Groups.HasLoans() || c.WithDivision(division).Groups.HasLoans() {
		t.Errorf("the groups %v get the division %v", c.Groups, division)
	}
}

func TestBorrowerLosesNothingToMovesAndSplits(t *testing.T) {
	t.Parallel()
	for _, tags := range []int{1, 20} {
		c := &skewedCluster{Map: newLendingCache(t, 4, 3).Map, t: t}
		var slots []int
		for slot, group := range c.Slots {
			if group == 1 {
				slots = append(slots, slot)
			}
		}
		for i := range 20 {
			c.slots[slots[i%tags*40]] += 30 << 20
			c.settle()
		}
		c.join(1000)
		c.step(c.WithGroups(8))
		c.settle()
		if len(c.Groups) < 8 || c.Capacity() < 1100<<20 {
			t.Errorf("%d tags: %d MiB in %d groups", tags, c.Capacity()>>20, len(c.Groups))
		}
	}
}

func TestCeilingGivesAFullCacheItsReplicasBack(t *testing.T) {
	t.Parallel()
	for _, size := range [][2]int{{3, 3}, {4, 3}, {7, 5}, {8, 4}} {
		c := newLendingCache(t, size[0], size[1])
		c.take(c.WithSetting(ReplicasSetting, "1"))
		_, single := NewPlanner(c.Map, c.report()).Foresee()
		c.take(single, nil)
		c.bytes = c.limits()
		c.take(c.WithSetting(ReplicasSetting, "3"))
		c.keeps = true
		if _, _, err := NewPlanner(c.Map, c.report()).CeilingForReplicas(); err == nil || !strings.Contains(err.Error(), "maxmemory-policy") {
			t.Errorf("%v: keys that are never evicted: %v", size, err)
		}
		c.keeps = false
		ceiling, announced, err := NewPlanner(c.Map, c.report()).CeilingForReplicas()
		c.take(c.WithCeiling(ceiling), err)
		_, after := NewPlanner(c.Map, c.report()).Foresee()
		if after.awaitsReplicas() || after.Ceiling != 0 || after.Capacity() < c.Capacity() || c.evicted != announced {
			t.Errorf("%v: evicted %d bytes, announced %d; ceiling %d, groups %v", size, c.evicted, announced, after.Ceiling, after.Groups)
		}
	}
}
