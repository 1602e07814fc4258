package sizing

// GroupUse is what a replica has in memory, in logical bytes.
type GroupUse struct {
	Group     uint64
	Committed int64
	Evictable int64 // the part of Committed that the policy lets go
	Pending   int64 // of unfinished writes, which evict nothing by themselves
}

// RecordUse is what all replicas of a node have in memory.
type RecordUse struct {
	Held   int64 // bytes, as allocated
	Groups []GroupUse
}

// Total adds up the groups.
func (u RecordUse) Total() (total GroupUse) {
	for _, g := range u.Groups {
		total.Committed += g.Committed
		total.Evictable += g.Evictable
		total.Pending += g.Pending
	}
	return total
}

// Spare returns what the records leave of their share, in bytes. It is negative only if they exceed their Room: nothing is evicted
// because of the allocator's overhead.
func (s Shares) Spare(u RecordUse) int64 {
	total := u.Total()
	return max(s.Records-u.Held, s.Room()-total.Committed-total.Pending)
}

// ForReads returns the part of Working that a large read may use. The node takes no large write from its clients meanwhile.
func (s Shares) ForReads() int64 { return s.Working / 2 }

// Keep returns how many bytes a group may keep if the node must free so many. Each group gives the same part of what it can evict.
func (u RecordUse) Keep(g GroupUse, free int64) int64 {
	part := min(float64(free)/float64(max(u.Total().Evictable, 1)), 1)
	return g.Committed - int64(part*float64(g.Evictable))
}
