package sessions

import (
	"cmp"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
)

// A group has room for op.MaxSessions sessions. Their answers must fit beside the records that are
// never evicted. If one client uses up this room, some of its sessions end early, so that others
// can write. Their owner gets the error "session ended". A write with an unknown outcome then stays
// unknown. No write is applied twice. Sessions of nodes never end early.

const (
	// endedTogether is how many sessions end early at a time, because choosing them means looking
	// at all sessions.
	endedTogether = op.MaxSessions / 64
)

// EndOfBusiestOwners ends sessions of the owners that have the most sessions, the least recently used first.
// These owners keep at least half of their sessions.
func (t *Table) EndOfBusiestOwners() {
	of, most := map[uint64]int{}, 0
	for _, x := range t.ends {
		if x.owner != op.OwnerNode {
			of[x.owner]++
			most = max(most, of[x.owner])
		}
	}
	theirs := slices.DeleteFunc(slices.Clone(t.ends), func(x *Session) bool {
		return x.owner == op.OwnerNode || 2*of[x.owner] <= most
	})
	slices.SortFunc(theirs, func(a, b *Session) int { // by last use
		return cmp.Or(cmp.Compare(a.deadline-a.ttl, b.deadline-b.ttl), cmp.Compare(a.id, b.id))
	})
	for _, x := range theirs[:min(endedTogether, (len(theirs)+1)/2)] {
		t.End(x)
	}
}

// EndLargest ends sessions with more than least bytes, the largest first, until the table has target bytes.
// If least is the average
// or more, it does nothing: then the session that needs room must acknowledge answers first.
func (t *Table) EndLargest(least, target int64) {
	if least*int64(t.Len()) >= t.bytes {
		return
	}
	larger := slices.DeleteFunc(slices.Clone(t.ends), func(x *Session) bool { return x.owner == op.OwnerNode || x.bytes <= least })
	slices.SortFunc(larger, func(a, b *Session) int { return cmp.Or(cmp.Compare(b.bytes, a.bytes), cmp.Compare(a.id, b.id)) })
	for _, x := range larger {
		if t.bytes <= target {
			return
		}
		t.End(x)
	}
}
