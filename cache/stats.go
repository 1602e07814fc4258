package cache

import "sync/atomic"

// Stats are the counts of one [Cache] since [New]. Each key of a read is either a hit or a miss, unless its read is refused.
type Stats struct {
	Hits      uint64 // keys that had a value, or a cached "not found"
	NearHits  uint64 // the hits that sent no request
	StaleHits uint64 // the hits that were past their TTL
	Misses    uint64 // keys that needed a load, by this caller or by another one
	Bypasses  uint64 // the misses that the cluster did not answer
	// LocalCopies are the bypasses that the near cache has served, because their loader has failed, too.
	LocalCopies uint64

	Loads      uint64 // calls of a loader, with refreshes
	LoadErrors uint64 // those that panicked, or returned an error that is no "not found" of one row

	Errors uint64 // calls of Config.OnError, refused reads, and failures of Set, Delete and Clear
}

type counters struct {
	clusterHits, nearHits, staleHits atomic.Uint64
	misses, bypasses, localCopies    atomic.Uint64
	loads, loadErrors                atomic.Uint64
	errors                           atomic.Uint64
}

// add counts an event. A load is counted when it begins.
func (n *counters) add(e *Event) {
	switch {
	case e.Kind == EventHit && e.Near:
		n.nearHits.Add(1)
	case e.Kind == EventHit:
		n.clusterHits.Add(1)
	case e.Kind == EventMiss:
		n.misses.Add(1)
	case e.Kind == EventError:
		n.errors.Add(1)
	case e.Err != nil:
		n.loadErrors.Add(1)
	}
	if e.Stale {
		n.staleHits.Add(1)
	}
	if e.Kind == EventMiss && e.Err != nil {
		n.bypasses.Add(1)
	}
}

// Stats returns the present counts.
func (c *Cache[V]) Stats() Stats {
	n := &c.counters
	nearHits := n.nearHits.Load()
	return Stats{
		Hits: nearHits + n.clusterHits.Load(), NearHits: nearHits, StaleHits: n.staleHits.Load(),
		Misses: n.misses.Load(), Bypasses: n.bypasses.Load(), LocalCopies: n.localCopies.Load(),
		Loads: n.loads.Load(), LoadErrors: n.loadErrors.Load(), Errors: n.errors.Load(),
	}
}
