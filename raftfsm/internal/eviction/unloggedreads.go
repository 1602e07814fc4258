package eviction

import (
	"cmp"
	"slices"
	"sync"

	"github.com/ringraft/ringraft/lru"
)

// A read reaches the log late, or never if its record stays young. This file finds such reads for a recency report. It knows the large
// collections by name, and takes a sample of the rest. All of this runs under the read lock.

const (
	// largeShare: a collection with one in so many bytes of the limit or of its quota can decide about loans.
	largeShare = 32
	// maxLargeKeys bounds a largeKeys.
	maxLargeKeys = 8 * largeShare
	// readSamples is how many records a report looks at. The estimate is off by about 2 % of the bytes.
	readSamples = 512
)

// largeKeys has the large collections that were read lately, the latest last.
type largeKeys struct {
	mu   sync.Mutex
	keys []slotKey
}

type slotKey struct {
	slot uint16
	key  string
}

func (l *largeKeys) add(k slotKey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	others := slices.DeleteFunc(l.keys, func(other slotKey) bool { return other == k })
	l.keys = append(others[max(len(others)+1-maxLargeKeys, 0):], k)
}

func (l *largeKeys) all() []slotKey {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.keys)
}

// MayHaveLarge reports whether a group with this limit can have a large collection.
func (p *Partitions) MayHaveLarge(limit int64) bool {
	for i := range p.list {
		if p.list[i].isLarge(p.mostPageBytes, limit) {
			return true
		}
	}
	return false
}

// NoteIfLarge takes a record that was read, and reports whether it is a large collection.
func (p *Partitions) NoteIfLarge(r *lru.Ref, limit int64) bool {
	id, paged := pagesOf(r.Slot, &r.Item)
	if !paged {
		return false
	}
	sum := p.pages[id]
	if sum.generation != p.generation || !sum.evictable || !p.list[sum.partition].isLarge(sum.bytes, limit) {
		return false
	}
	p.large.add(slotKey{r.Slot, string(r.Key)})
	return true
}

func (x *Partition) isLarge(bytes, limit int64) bool {
	return bytes > min(cmp.Or(x.Quota, limit), limit)/largeShare
}

// largeInUse returns the large collections that were read since they last moved, by partition.
func (p *Partitions) largeInUse(cache *lru.Cache) map[int][]lru.Ref {
	inUse := map[int][]lru.Ref{}
	for _, k := range p.large.all() {
		key := []byte(k.key)
		var search lru.Search
		search.Begin(cache, k.slot, key)
		it, found := search.Item()
		if !found {
			continue
		}
		r := lru.Ref{Slot: k.slot, Key: key, Item: it}
		partition := p.evictableIn(&r)
		if partition >= 0 && search.WasRead() && !cache.Unclassified().Has(r.Stamp) {
			inUse[partition] = append(inUse[partition], r)
		}
	}
	return inUse
}

// readSample counts some evictable records of a partition.
type readSample struct {
	records, read int64
	readBytes     int64 // projected to all records
}

func (p *Partitions) sampleReads(cache *lru.Cache) []readSample {
	samples := make([]readSample, len(p.list))
	stride := cache.SampleReads(readSamples, func(r lru.Ref, read bool) {
		partition := p.evictableIn(&r)
		if partition < 0 {
			return
		}
		samples[partition].records++
		if read {
			samples[partition].read++
			samples[partition].readBytes += p.SizeOf(&r)
		}
	})
	for i := range samples {
		samples[i].readBytes *= int64(stride)
	}
	return samples
}

// readOf returns the lower of two estimates. A large record inflates one if it is in the sample, and the other if it is unused.
func (s readSample) readOf(bytes int64) int64 {
	return min(s.readBytes, bytes*s.read/max(s.records, 1))
}
