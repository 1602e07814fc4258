package placement

import (
	"testing"

	"github.com/ringraft/ringraft/internal/data/recency"
)

// describer says when the bytes of a group were used. Times go up to 1000.
type describer func(bytes int64) recency.Summary

func usedAt(time int64) describer {
	return func(bytes int64) recency.Summary {
		return recency.Summary{Dated: recency.Profile{{Time: time, Bytes: bytes}}}
	}
}

// usedEvenly describes a group that gets as many new keys as the others. So the more it has, the older are its oldest.
func usedEvenly(bytes int64) (s recency.Summary) {
	const part = 10 << 20
	for time := int64(990); bytes > 0; time -= 10 {
		s.Dated = append(s.Dated, recency.Use{Time: time, Bytes: min(bytes, part)})
		bytes -= part
	}
	return s
}

func undatedAt(time int64) describer {
	return func(bytes int64) recency.Summary {
		return recency.Summary{Undated: recency.Use{Time: time, Bytes: bytes}}
	}
}

// compete lets all groups write as much as they can. It returns how often the map has changed in the last rounds.
func (c *lendingCache) compete(describe func(group uint64) describer) (changes int) {
	for round := range 80 {
		for _, g := range c.Groups {
			c.bytes[g.ID] = min(c.bytes[g.ID]+20<<20, c.limit(c.Map, g.ID))
		}
		report := c.report()
		for group, u := range report.Usage {
			u.Recency.Group = describe(group)(u.Bytes)
			report.Usage[group] = u
		}
		division, due := NewPlanner(c.Map, report).NextDivision()
		if due {
			c.take(c.WithDivision(division), nil)
		}
		if due && round >= 50 {
			changes++
		}
	}
	return changes
}

func TestTheGroupsWithTheOldestKeysGiveWay(t *testing.T) {
	t.Parallel()
	hotHash := func(bytes int64) recency.Summary {
		hash := min(bytes, 400<<20)
		s := usedEvenly(bytes - hash)
		s.Dated = append(s.Dated, recency.Use{Time: 1000, Bytes: hash})
		return s
	}
	unloggedReads := func(bytes int64) recency.Summary {
		s := usedAt(1)(bytes)
		s.Read = bytes
		return s
	}
	withVolatile := func(percent int64) describer {
		return func(bytes int64) recency.Summary {
			s := usedAt(1)(bytes)
			s.Volatile = bytes * percent / 100
			s.Persistent = bytes - s.Volatile
			return s
		}
	}
	for name, tc := range map[string]struct {
		first, others describer
		least, most   int64 // MiB of the first group, whose share is 250
		level         uint64
	}{
		"even use":                                {first: usedEvenly, others: usedEvenly, least: 250, most: 250},
		"a hot hash":                              {first: hotHash, others: usedEvenly, least: 425, most: 700},
		"a hot hash, at the level of 1.5.0":       {first: hotHash, others: usedEvenly, least: 250, most: 250, level: 60},
		"unused groups keep a quarter":            {first: usedAt(1000), others: usedAt(1), least: 780, most: 813},
		"undated keys of long ago":                {first: hotHash, others: undatedAt(1), least: 425, most: 813},
		"a restart gains nothing":                 {first: undatedAt(1000), others: usedEvenly, least: 250, most: 250},
		"restarts of the others cost nothing":     {first: usedEvenly, others: undatedAt(1000), least: 250, most: 250},
		"reads that the log lacks":                {first: usedAt(1000), others: unloggedReads, least: 250, most: 250},
		"no report":                               {first: usedAt(1000), others: func(int64) recency.Summary { return recency.Summary{} }, least: 250, most: 250},
		"keys without a TTL, alone":               {first: hotHash, others: withVolatile(0), least: 425, most: 813},
		"keys without a TTL, beside many with it": {first: usedAt(1000), others: withVolatile(40), least: 250, most: 400},
	} {
		t.Run(name, func(t *testing.T) {
			c := newLendingCache(t, 4, 3)
			if tc.level != 0 {
				c.FeatureLevel = tc.level
			}
			changes := c.compete(func(group uint64) describer {
				if group == 1 {
					return tc.first
				}
				return tc.others
			})
			if mib := c.bytes[1] >> 20; mib < tc.least || mib > tc.most || changes > 0 {
				t.Errorf("the first group has %d MiB, want %d to %d; late changes of the map: %d", mib, tc.least, tc.most, changes)
			}
			if held := inMemory(c.Map, c.Nodes[0].ID, c.bytes) >> 20; held < 950 || held > 1000+1000/64 {
				t.Errorf("a node holds %d of 1000 MiB", held)
			}
			c.compete(func(uint64) describer { return usedEvenly })
			if c.Groups.HasLoans() {
				t.Errorf("with even use, the groups end with %v", c.bytes)
			}
		})
	}
}

func TestWarmLoansFitIntoEachNode(t *testing.T) {
	t.Parallel()
	for nodes := 4; nodes <= 7; nodes++ {
		c := newLendingCache(t, 8, nodes)
		share := c.MaxBytesOf(1)
		hash := share * 3 / 2
		changes := c.compete(func(group uint64) describer {
			return func(bytes int64) recency.Summary {
				if group != 1 {
					return usedEvenly(bytes)
				}
				s := usedEvenly(max(bytes-hash, 0))
				s.Dated = append(s.Dated, recency.Use{Time: 1000, Bytes: min(bytes, hash)})
				return s
			}
		})
		if c.bytes[1] < hash || changes > 0 {
			t.Errorf("%d nodes: the group has %d bytes, want %d; late changes of the map: %d", nodes, c.bytes[1], hash, changes)
		}
		for _, n := range c.Nodes {
			if held := inMemory(c.Map, n.ID, c.bytes) >> 20; held > 1000+1000/64 {
				t.Errorf("%d nodes: %s holds %d MiB", nodes, n.ID, held)
			}
		}
	}
}
