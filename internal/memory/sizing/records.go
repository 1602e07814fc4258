package sizing

// GroupUse is what a replica has in memory, in logical bytes.
type GroupUse struct {
	Group     uint64
	Limit     int64 // with its loan
	Committed int64
	Evictable int64   // the part of Committed that the policy lets go
	Events    int64   // the part of Committed in outboxes
	Pending   int64   // of unfinished writes, which evict nothing by themselves
	Feed      int64   // the part of RecordUse.Held for its last events, as allocated
	Own       RuleUse // of the rule that was asked for
	Removed   Removals
}

// Removals are the keys of clients that a replica has removed by itself, since its start.
type Removals struct{ Expired, Evicted uint64 }

// RuleUse is what one rule has in a group, in logical bytes.
type RuleUse struct {
	Bytes     int64
	Evictable int64
	Quota     int64 // the group's share; 0 is none
	Removed   Removals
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
		total.Feed += g.Feed
		total.Own.Bytes += g.Own.Bytes
		total.Own.Evictable += g.Own.Evictable
		total.Own.Quota += g.Own.Quota
	}
	return total
}

// Spare returns what the records leave of their share, in bytes. It is negative only if they exceed their Room: nothing is evicted
// because of the allocator's overhead.
func (s Shares) Spare(u RecordUse) int64 {
	total := u.Total()
	held := u.Held - min(total.Feed, s.Feed) // the feeds have a share of their own
	return max(s.Records-held, s.Room()-total.Committed-total.Pending)
}

// MostCommitted returns the logical bytes that groups reach within their limits: all of Records, and their margins.
func (s Shares) MostCommitted() int64 { return s.Records + s.Records/16 }

// ForRequests returns the part of Working that a large read, script or transaction may use. The node takes no large write from its clients
// meanwhile.
func (s Shares) ForRequests() int64 { return s.Working / 2 }

// OnlyOwn returns the use as if other rules had nothing to evict.
func (u RecordUse) OnlyOwn() RecordUse {
	own := RecordUse{Held: u.Held}
	for _, g := range u.Groups {
		g.Evictable = min(g.Evictable, g.Own.Evictable)
		own.Groups = append(own.Groups, g)
	}
	return own
}

// Keep returns how many bytes a group may keep if the node must free so many. Each group gives the same part of what it can evict.
func (u RecordUse) Keep(g GroupUse, free int64) int64 {
	part := min(float64(free)/float64(max(u.Total().Evictable, 1)), 1)
	return g.Committed - int64(part*float64(g.Evictable))
}
