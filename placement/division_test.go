package placement

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/rule"
)

// skewedCluster is a model of a standalone cluster that knows the bytes of each slot. All keys have the prefix of its one rule, if it has one.
type skewedCluster struct {
	Map
	t     *testing.T
	slots [Slots]int64
}

func (c *skewedCluster) spread(bytes int64) {
	for slot := range c.slots {
		c.slots[slot] += bytes / Slots
	}
}

func (c *skewedCluster) report() Report {
	r := Report{Standalone: true, Logical: map[uint64]int64{}, Usage: map[uint64]Usage{}}
	largest := map[uint64]int64{}
	for slot, group := range c.Slots {
		r.Logical[group] += c.slots[slot]
		largest[group] = max(largest[group], c.slots[slot])
	}
	for group, bytes := range r.Logical {
		r.Usage[group] = Usage{Applied: 1, Bytes: bytes, LargestSlot: largest[group], Prefixes: map[string]int64{"p": bytes}}
	}
	return r
}

// step takes the next map, in which all data must still fit.
func (c *skewedCluster) step(next Map, err error) {
	c.t.Helper()
	c.Map = next.WithLimits()
	if err != nil || c.Check() != nil {
		c.t.Fatal(err, c.Check())
	}
	for group, bytes := range c.report().Logical {
		if rounding := bytes / 10_000; bytes-rounding > c.MaxBytesOf(group) {
			c.t.Fatalf("group %d of %d has %d bytes, and the limit %d", group, len(c.Groups), bytes, c.MaxBytesOf(group))
		}
		for i, r := range c.Rules {
			quota := r.MaxBytes * int64(c.Slots.Count(group)) / Slots
			if quotas := c.QuotasOf(group); quotas != nil {
				quota = quotas[i]
			}
			if bytes > quota {
				c.t.Fatalf("group %d of %d has %d bytes, and the quota %d", group, len(c.Groups), bytes, quota)
			}
		}
	}
}

// settle makes all changes that the meta leader would.
func (c *skewedCluster) settle() {
	c.t.Helper()
	for range 300 {
		epoch := c.Epoch
		if division, due := NewPlanner(c.Map, c.report()).NextDivision(); due {
			c.step(c.WithDivision(division), nil)
		}
		for _, p := range NewPlanner(c.Map, c.report()).Next() {
			c.step(c.WithChange(p.Group, p.Change))
			c.step(c.WithChild(p.Group, c.Epoch, true, 1), nil)
		}
		if c.Epoch == epoch {
			return
		}
	}
	c.t.Fatal("the changes do not end")
}

func (c *skewedCluster) join(room int64) {
	c.t.Helper()
	c.step(c.WithJoined(Node{ID: fmt.Sprint("n", len(c.Nodes)+1), Room: room << 20}))
	c.settle()
}

func newSkewedCluster(t *testing.T) *skewedCluster {
	return &skewedCluster{Map: sizedMap(t, 1, 2000, 2000, 2000), t: t} // it holds 1000 MiB
}

func TestSplitsOfSkewedDataEvictNothing(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			c := newSkewedCluster(t)
			room := int64(2000)
			if seed%4 > 1 {
				room = 1000
				c.Map = atDormantLevel(sizedMap(t, 1, room, room, room))
			}
			left := min(800+random.Int64N(300), 1000) << 20
			if seed%2 == 0 {
				c.step(c.WithRule(rule.Rule{Prefix: "p", MaxBytes: left}))
			}
			for range random.IntN(5) {
				tag := random.Int64N(left / 2)
				c.slots[random.IntN(Slots)] += tag
				left -= tag
			}
			c.spread(left)
			c.join(room)
			if c.Capacity() < 1050<<20 {
				t.Errorf("four nodes hold %d MiB in %d groups", c.Capacity()>>20, len(c.Groups))
			}
			c.join(500 + random.Int64N(3000))
			c.step(c.WithGroups(len(c.Groups) + 3))
			c.settle()
		})
	}
}

// Seven large tags do not spread evenly over four nodes, however finely the rest is split.
func TestSmallGroupsBesideLargeTagsAreNotSplitForRoom(t *testing.T) {
	t.Parallel()
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		c := &skewedCluster{Map: atDormantLevel(sizedMap(t, 1, 1000, 1000, 1000)), t: t}
		for range 7 {
			c.slots[random.IntN(Slots)] += 125 << 20
		}
		c.spread(125 << 20)
		c.join(1000)
		if len(c.Groups) >= 4*groupsPerNode || c.Capacity() < 1190<<20 {
			t.Errorf("seed %d: four nodes hold %d MiB in %d groups", seed, c.Capacity()>>20, len(c.Groups))
		}
	}
}

func TestPartsOfAGroupLendEachOtherRoom(t *testing.T) {
	t.Parallel()
	c := newSkewedCluster(t)
	c.step(c.WithRule(rule.Rule{Prefix: "p", MaxBytes: 1000 << 20}))
	c.step(c.WithGroups(4))
	c.settle()
	for range 55 { // over twice an even share of the quota
		c.slots[7] += 10 << 20
		c.step(c.Map, nil)
		c.settle()
	}
	c.slots[7] = 0
	for range 95 {
		c.spread(10 << 20)
		c.step(c.Map, nil)
		c.settle()
	}
	for _, g := range c.WithoutRule("p").Groups {
		if len(g.Shares.Quotas) > 0 {
			t.Errorf("group %d keeps the shares %v of a removed rule", g.ID, g.Shares.Quotas)
		}
	}
}

func TestStandaloneClusterSplitsOnlyForItsData(t *testing.T) {
	t.Parallel()
	for _, maxBytes := range []string{"auto", "1000MiB"} {
		c := newSkewedCluster(t)
		c.step(c.WithSetting("max-bytes", maxBytes))
		c.spread(700 << 20)
		c.join(2000)
		c.join(2000)
		if len(c.Groups) != 1 {
			t.Errorf("max-bytes %s: %d groups at 70 %%, want 1", maxBytes, len(c.Groups))
		}
		c.spread(100 << 20)
		c.settle()
		if c.Capacity() < 1300<<20 {
			t.Errorf("max-bytes %s: %d MiB in %d groups after 80 %% were used", maxBytes, c.Capacity()>>20, len(c.Groups))
		}
	}
}

func TestWaitingSplitsSayWhy(t *testing.T) {
	t.Parallel()
	for want, prepare := range map[string]func(*skewedCluster){
		"one key or hash tag has 800.0 MiB": func(c *skewedCluster) { c.slots[7] = 800 << 20 },
	} {
		c := newSkewedCluster(t)
		prepare(c)
		c.join(2000)
		if got := NewPlanner(c.Map, c.report()).WaitingSplits(); len(c.Groups) != 1 || len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("%d groups, and %q; want 1, and %q", len(c.Groups), got, want)
		}
	}
}

func TestSmallNodeLowersNoLimitByJoining(t *testing.T) {
	t.Parallel()
	c := &skewedCluster{Map: sizedMap(t, 1, 0, 0, 0), t: t}
	for i := range c.Nodes {
		c.Nodes[i].Zone = "a"
	}
	c.step(c.WithSetting("maxmemory", "1000MiB"))
	c.step(c.WithJoined(Node{ID: "small", Zone: "b", Room: 100 << 20}))
	c.settle()
	if c.Capacity() != 1000<<20 {
		t.Errorf("the cluster holds %d MiB, want 1000", c.Capacity()>>20)
	}
}

func TestSilentNodeStaysIfOthersWouldBeNearlyFull(t *testing.T) {
	t.Parallel()
	m := sizedMap(t, 4, 1000, 1000, 1000, 1000)
	for percent, replaced := range map[int64]bool{55: true, 75: false} {
		r := filled(m, percent)
		r.Silent = map[string]bool{"n4": true}
		if err := NewPlanner(m, r).CheckSilent("n4"); (err == nil) != replaced {
			t.Errorf("%d %% full: %v; want it replaced: %v", percent, err, replaced)
		}
	}
}

// TestAFullClusterWithUnevenSlotsUsesANewNode: each split finds a node with room, although there is only one node's worth of it.
func TestAFullClusterWithUnevenSlotsUsesANewNode(t *testing.T) {
	t.Parallel()
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		c := &skewedCluster{Map: atDormantLevel(sizedMap(t, 1, 1000, 1000, 1000)), t: t}
		for range 20 {
			c.slots[random.IntN(Slots)] += 35 << 20
		}
		c.spread(300 << 20)
		c.join(1000)
		if c.Capacity() < 1250<<20 {
			t.Errorf("seed %d: four nodes hold %d MiB in %d groups", seed, c.Capacity()>>20, len(c.Groups))
		}
	}
}
