// Package frequency counts how often a node's Redis clients use each key, for OBJECT FREQ. See docs/decisions/0095-eviction-rules.md.
//
// The table has a fixed size. A key that finds its bucket full takes one use from the rarest key there, and gets that cell when no use
// is left. So frequent keys keep their exact counts, and rare ones may have too low a count.
package frequency

import (
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
)

const (
	// halfLife is the time after which all counts are halved.
	halfLife = 10 * time.Minute

	buckets        = 1 << 14
	cellsPerBucket = 4
)

// Table has the counts. The zero value is empty, and takes 512 KiB from its first use on. Goroutines may share it.
type Table struct {
	buckets atomic.Pointer[[buckets]bucket]
}

type bucket [cellsPerBucket]atomic.Uint64

// cell has the fingerprint of a key in 20 bits, the period of the last change in 16, and the count in 28.
type cell uint64

const (
	periodShift      = 28
	fingerprintShift = periodShift + 16
	maxCount         = 1<<periodShift - 1
)

// period numbers the half-lives since the node's start. It wraps around after 455 days.
type period uint16

func newCell(fingerprint uint64, now period, count uint64) cell {
	return cell(fingerprint<<fingerprintShift | uint64(now)<<periodShift | min(count, maxCount))
}

func (c cell) fingerprint() uint64 { return uint64(c) >> fingerprintShift }

// latest returns now, unless a goroutine with a later clock has changed the cell.
func (c cell) latest(now period) period {
	if period(c>>periodShift) == now+1 {
		return now + 1
	}
	return now
}

func (c cell) count(now period) uint64 {
	age := c.latest(now) - period(c>>periodShift)
	return uint64(c&maxCount) >> age
}

// afterUse returns the cell after a use of the key with a fingerprint.
func (c cell) afterUse(fingerprint uint64, now period) cell {
	switch count := c.count(now); {
	case c.fingerprint() == fingerprint:
		return newCell(fingerprint, c.latest(now), count+1)
	case count > 1:
		return newCell(c.fingerprint(), c.latest(now), count-1)
	}
	return newCell(fingerprint, now, 1)
}

// Add counts one use of key. uptime is the time since the node's start.
func (t *Table) Add(key []byte, uptime time.Duration) {
	b, fingerprint := t.bucketOf(key)
	now := period(uptime / halfLife)
	for stored := false; !stored; {
		i, old := b.find(fingerprint, now)
		stored = b[i].CompareAndSwap(uint64(old), uint64(old.afterUse(fingerprint, now)))
	}
}

// Count returns the uses of key.
func (t *Table) Count(key []byte, uptime time.Duration) int64 {
	b, fingerprint := t.bucketOf(key)
	now := period(uptime / halfLife)
	_, c := b.find(fingerprint, now)
	if c.fingerprint() != fingerprint {
		return 0
	}
	return int64(c.count(now))
}

func (t *Table) bucketOf(key []byte) (b *bucket, fingerprint uint64) {
	if t.buckets.Load() == nil {
		t.buckets.CompareAndSwap(nil, new([buckets]bucket))
	}
	hash := xxhash.Sum64(key)
	return &t.buckets.Load()[hash%buckets], hash >> fingerprintShift
}

// find returns the cell with a fingerprint, or else the one with the lowest count.
func (b *bucket) find(fingerprint uint64, now period) (index int, found cell) {
	lowest := uint64(maxCount + 1)
	for i := range b {
		c := cell(b[i].Load())
		if c.fingerprint() == fingerprint {
			return i, c
		}
		if count := c.count(now); count < lowest {
			lowest = count
			index = i
			found = c
		}
	}
	return index, found
}
