package raftfsm

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
)

// applyEventNames adds an op.EventNames to the feed. It first removes an expired or flushed record at their key, so that the event of its
// end comes before those of the next value.
//
// If the names are an effect of a prepared part, a collection stays: it was alive at Prepare, and the part may change some of its pages.
func (rs *records) applyEventNames(key, value []byte, prepared bool) {
	if op.IsMessagesKey(key) {
		rs.feed.AddMessages(key, value)
		return
	}
	names, err := op.DecodeEventNames(value)
	if err == nil && rs.settings.Compact {
		stays := prepared && rs.ref(rs.slotHash.SlotOf(names.Key), names.Key).Kind == uint8(op.TreeKind)
		if !stays {
			rs.live(names.Key)
		}
	}
	rs.feed.Add(&op.Event{Why: op.WhySet, Key: key, Value: value})
	rs.feed.Waits.Changed(key, 0)
}

// nameFieldExpiry adds Redis's events for an expired record, if it is a hash that has ended with its last field. All replicas must number
// their events alike, so that begins with a group setting.
func (rs *records) nameFieldExpiry(old *lru.Ref) {
	if !endsWithLastField(old) || !rs.settings.SafeEviction {
		return
	}
	const ofHashes, generic = "h", "g" // the classes
	names := rs.slotHash.AttachNames(op.EventNames{Key: old.Key, Names: [][]byte{[]byte(ofHashes + "hexpired"), []byte(generic + "del")}}, 0)
	rs.feed.Add(&op.Event{Why: op.WhySet, Key: names.Key, Value: names.Value})
	rs.feed.Waits.Changed(names.Key, 0)
}
