package raftfsm

import (
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

// applyEventNames adds an op.EventNames to the feed. It first removes an expired or flushed record at their key, so that the event of its
// end comes before those of the next value.
//
// If the names are an effect of a prepared part, a collection stays: it was alive at Prepare, and the part may change some of its pages.
func (s *state) applyEventNames(key, value []byte, prepared bool) {
	if op.IsMessagesKey(key) {
		s.feed.messages.add(&op.Event{Why: op.WhySet, Key: key, Value: value})
		s.feed.messages.waits.changed([]byte(op.LoggedMessages), 0)
		return
	}
	names, err := op.DecodeEventNames(value)
	if err == nil && s.settings.Compact {
		stays := prepared && s.ref(s.slotHash.SlotOf(names.Key), names.Key).Kind == uint8(op.TreeKind)
		if !stays {
			s.live(names.Key)
		}
	}
	s.feed.add(&op.Event{Why: op.WhySet, Key: key, Value: value})
	s.feed.waits.changed(key, 0)
}

// nameFieldExpiry adds Redis's events for an expired record, if it is a hash that has ended with its last field. All replicas must number
// their events alike, so that begins with a group setting.
func (s *state) nameFieldExpiry(old *lru.Ref) {
	hash := record(old.Item)
	if !hash.EndsWithFields() || hash.OwnDeadline() == hash.Deadline || !s.settings.SafeEviction {
		return
	}
	const ofHashes, generic = "h", "g" // the classes
	names := s.slotHash.AttachNames(op.EventNames{Key: old.Key, Names: [][]byte{[]byte(ofHashes + "hexpired"), []byte(generic + "del")}}, 0)
	s.feed.add(&op.Event{Why: op.WhySet, Key: names.Key, Value: names.Value})
	s.feed.waits.changed(names.Key, 0)
}
