package collection

import "encoding/binary"

// SkipIDs is for a stream or a queue that has forgotten the last ids that it gave out. Ids follow the clock, so the next ones are new by
// themselves. But a counter that is ahead of the clock would go on from where it is. SkipIDs moves such a counter far ahead, and reports
// whether it has. floor is another number for each restore or recovery.
func (c *Call) SkipIDs(floor uint64) bool {
	switch c.Type {
	case Stream:
		if s := c.about(); s.last.ms >= uint64(c.wallNow()) && s.last.seq < floor {
			s.last.seq = floor
			c.setAbout(s)
		}
	case Queue:
		if newest, _ := c.Get(newestKey); wordAt(newest, 0) >= c.firstNumber() {
			// The floor replaces the low bits. If it were added, two series of restores could have the same sum.
			const skip = 1 << 32
			c.put(newestKey, binary.BigEndian.AppendUint64(nil, (wordAt(newest, 0)/skip+2)*skip+floor%skip))
		}
	}
	return c.changed
}
