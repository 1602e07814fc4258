package collection

import (
	"bytes"
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/sys/timeshift"
)

// Collections store group time. Arguments and answers have wall time. This file converts between them, and moves the stored times.
// See docs/decisions/0108-cluster-time.md.

// toWall and fromWall convert a deadline or a due time. 0 is none.
func (c *Call) toWall(stored int64) int64 { return timeshift.Add(stored, c.WallOffset) }
func (c *Call) fromWall(wall int64) int64 { return timeshift.Add(wall, -c.WallOffset) }

func (c *Call) wallNow() int64 { return c.toWall(c.Now) }

// ShiftTimes adds so many ms to all stored times, and reports whether there are any. Ids stay.
func (c *Call) ShiftTimes(by int64) bool {
	switch c.Type {
	case Hash:
		c.hash().shiftFields(by)
	case Stream:
		c.stream().shiftConsumers(by)
	case Queue:
		c.queue().shiftJobs(by)
		c.queue().shiftSchedules(by)
	}
	c.save()
	return c.changed
}

// ranksUnder returns the rank of the first key that begins with a letter, and the one behind the last.
func (c *Call) ranksUnder(letter byte) (from, to int) {
	from, _ = c.Rank([]byte{letter})
	to, _ = c.Rank([]byte{letter + 1})
	return from, to
}

// keysUnder returns copies of the keys that begin with one of the letters.
func (c *Call) keysUnder(letters ...byte) (keys [][]byte) {
	for _, letter := range letters {
		for key := range c.From([]byte{letter}) {
			if key[0] != letter {
				break
			}
			keys = append(keys, bytes.Clone(key))
		}
	}
	return keys
}

// SkipIDs is for a stream or a queue that has forgotten the last ids that it gave out. Ids follow the clock, so the next ones are new by
// themselves. But a counter that is ahead of the clock would go on from where it is. SkipIDs moves such a counter far ahead, and reports
// whether it has. floor is another number for each restore or recovery.
func (c *Call) SkipIDs(floor uint64) bool {
	switch c.Type {
	case Stream:
		if s := c.stream().about(); s.last.ms >= uint64(c.wallNow()) && s.last.seq < floor {
			s.last.seq = floor
			c.stream().setAbout(s)
		}
	case Queue:
		if newest, _ := c.Get(newestKey); wordAt(newest, 0) >= c.queue().firstNumber() {
			// The floor replaces the low bits. If it were added, two series of restores could have the same sum.
			const skip = 1 << 32
			c.put(newestKey, binary.BigEndian.AppendUint64(nil, (wordAt(newest, 0)/skip+2)*skip+floor%skip))
		}
	}
	return c.changed
}
