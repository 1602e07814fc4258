package eviction

import (
	"cmp"

	"github.com/ringraft/ringraft/internal/data/recency"
	"github.com/ringraft/ringraft/lru"
)

// This file keeps track of when the evictable bytes were last used. No entry depends on that, see package recency.

// useClock dates the uses of records. Its times are in ms since the Unix epoch.
type useClock struct {
	now         int64
	since       int64  // when it began; 0 before the first entry
	lastUndated uint64 // the highest stamp at that time
}

func (c *useClock) restart(stamp uint64) {
	c.since = c.now
	c.lastUndated = stamp
}

func (c *useClock) dates(stamp uint64) bool { return c.since != 0 && stamp > c.lastUndated }

// SetTime gives the time of the uses after a stamp, in ms since the Unix epoch.
func (p *Partitions) SetTime(now int64, stamp uint64) {
	p.clock.now = now
	if p.clock.since == 0 {
		p.clock.restart(stamp)
	}
}

func (p *Partitions) countUse(x *size, stamp uint64, bytes int64) {
	if p.clock.dates(stamp) {
		x.dated.Add(stamp, bytes, p.clock.now)
	} else {
		x.undated += bytes
	}
}

// evictableIn returns the partition among whose evictable bytes a classified record counts, or -1.
func (p *Partitions) evictableIn(r *lru.Ref) int {
	partition, evictable := p.Classify(r.Key, r.Kind, r.Protected, r.Deadline != 0)
	if !evictable || r.Kind > lru.OwnKinds || r.Stamp <= p.list[partition].lastFlushed {
		return -1
	}
	return partition
}

// Renew notes that a classified record gets a new stamp, while it stays counted. Resize has counted that it has grown.
func (p *Partitions) Renew(r *lru.Ref, grown int64, stamp uint64) {
	partition := p.evictableIn(r)
	if partition < 0 {
		return
	}
	x := &p.list[partition]
	if p.clock.dates(r.Stamp) {
		moves := x.dated.Renew(r.Stamp, stamp, p.clock.now)
		if !moves {
			return
		}
	}
	size := p.SizeOf(r) + grown
	p.countUse(&x.size, r.Stamp, -size)
	p.countUse(&x.size, stamp, size)
	if id, paged := pagesOf(r.Slot, &r.Item); paged {
		sum := p.pages[id]
		sum.stamp = stamp
		p.pages[id] = sum
	}
}

// Recency describes the group, and each rule with a quota. now is the time of the newest entry.
func (p *Partitions) Recency(cache *lru.Cache, now int64) recency.Report {
	report := recency.Report{Quotas: map[string]recency.Summary{}}
	samples := p.sampleReads(cache)
	inUse := p.largeInUse(cache)
	for i := range p.list {
		x := &p.list[i]
		summary := p.summary(x, inUse[i])
		summary.Undated.Time = cmp.Or(p.clock.since, now)
		summary.Read = samples[i].readOf(summary.Bytes())
		report.Group.Add(summary)
		if x.Quota != 0 && x.Bytes > x.Unevictable {
			report.Quotas[x.prefix] = summary
		}
	}
	report.Group.Dated = report.Group.Dated.Condensed()
	return report
}

// summary dates the records that are in use after all others.
func (p *Partitions) summary(x *Partition, inUse []lru.Ref) recency.Summary {
	counts := x.size // a copy
	present := recency.Use{Time: recency.Present}
	for _, r := range inUse {
		present.Bytes += p.SizeOf(&r)
		p.countUse(&counts, r.Stamp, -p.SizeOf(&r))
	}
	s := recency.Summary{Dated: counts.dated.Profile().With(present), Undated: recency.Use{Bytes: counts.undated}, Volatile: x.volatile}
	if x.volatileFirst {
		s.Persistent = s.Bytes() - x.volatile
	}
	return s
}
