package raftfsm

import (
	"fmt"

	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

// Sweep removes records that have moved to another group, then records past their deadline, then
// sessions that have ended, then what is kept of transactions past its end; the earliest first. Then
// it evicts what a lowered limit has left.
func (s *state) Sweep(limit int) int {
	n := s.removeForeign(limit)
	for n < limit && (s.removeEnded() || s.overdue() && s.evictNext()) {
		n++
	}
	return n
}

// bytes is the logical bytes of all there is, fixed those of what is never evicted,
// with room for the answer to the command being applied.
func (s *state) bytes() int64 {
	return s.cache.Bytes() - s.attached.evicted + s.sessions.bytes + s.txns.bytes
}

func (s *state) fixed() int64 {
	return s.cache.ProtectedBytes() - s.attached.evicted + s.sessions.bytes + s.txns.bytes + s.reserved
}

func (s *state) Cost(key, value int) int64 { return lru.Cost(key, value) }

func (s *state) Fits(grow int64) bool { return s.promised || s.fixed()+grow <= s.settings.MaxBytes }

// Room removes what is past its deadline, and then decisions carried out long ago, until
// grow more bytes fit beside what is never evicted. It removes nothing else, so a failure
// changes nothing that anybody but a GetTxn can see.
func (s *state) Room(grow int64, rationed op.Ration) *op.Error {
	if err := s.roomForRationed(rationed); err != nil {
		return err
	}
	for !s.Fits(grow) {
		if !s.removeEnded() && !s.forgetDecision() && !s.txns.forgetEnded(s.time-askedFor) {
			return &op.Error{Kind: op.KindOutOfMemory, Message: fmt.Sprintf(
				"%d bytes do not fit beside the %d that are never evicted, of protected records, sessions and transactions; the group's limit is %d (setting max-bytes)",
				grow, s.fixed(), s.settings.MaxBytes)}
		}
	}
	return nil
}

// makeRoom removes what is past its deadline until r fits in place of old, and
// fails if evicting all that can be evicted would not let it fit.
func (s *state) makeRoom(old *lru.Ref, r op.Record) *op.Error {
	cost := lru.Cost(len(old.Key), len(r.Value))
	var freed, freedFixed int64
	if old.Stamp != 0 {
		freed = lru.Cost(len(old.Key), len(old.Value))
	}
	if old.Protected {
		freedFixed = freed
	}
	s.reclaim(cost - freed)
	if cost <= freedFixed && op.KindOf(old.Key) == op.LockKind {
		return nil // a lock stays and passes on, also in a group that is over its limit
	}
	return s.Room(cost-freedFixed, op.RationOf(&r, cost-freedFixed))
}

// keepLimit keeps to the limit after a change.
func (s *state) keepLimit() {
	s.reclaim(0)
	s.evict()
}

// reclaim removes what is past its deadline until grow more bytes fit or none is left.
func (s *state) reclaim(grow int64) {
	for s.over(s.bytes()+grow) && s.removeEnded() {
	}
}

// over reports whether something must go to keep to the limit. With what a command adds,
// that is so at once; what a lowered limit has left goes bit by bit.
func (s *state) over(bytes int64) bool {
	if bytes <= s.settings.MaxBytes {
		return false
	}
	if bytes <= s.found {
		s.backlog--
		return s.backlog >= 0
	}
	return true
}

// overdue reports whether a lowered limit has left something to be evicted.
func (s *state) overdue() bool {
	_, evictable := s.victim()
	return evictable && s.bytes() > s.settings.MaxBytes
}

func (s *state) removeEnded() bool { return s.expireNext() || s.endNext() || s.forgetNext() }

// fillsUp reports whether so much is used that the order of eviction soon matters.
func (s *state) fillsUp() bool { return s.bytes() > s.settings.MaxBytes/2 }

// evict removes records from the old end until the limit holds, as over has it, or none
// is left in the list. After a Store that is before the record just written: makeRoom has
// seen that it fits beside what is never evicted.
func (s *state) evict() {
	if s.together {
		return
	}
	for s.over(s.bytes()) && s.evictNext() {
	}
}

// eventsShare: events of outboxes may have one in so many bytes of the group. What they have beyond that goes first when the group is
// full, the oldest first.
const eventsShare = 4

var (
	_ = [1]struct{}{}[uint8(op.EventKind)-lru.EventKind]
	_ = [1]struct{}{}[uint8(op.EvictS3FIFO)-uint8(lru.S3FIFO)]
)

// victim returns the next record to evict: an event, if there is nothing else or events have more than their share.
func (s *state) victim() (lru.Ref, bool) {
	event, anyEvent := s.cache.OldestEvent()
	if anyEvent && event.Stamp <= s.began && s.cache.EventBytes() > s.settings.MaxBytes/eventsShare {
		return event, true
	}
	if other, anyOther := s.victimOfClients(); anyOther && (other.Stamp <= s.began || !anyEvent || event.Stamp > s.began) {
		return other, true
	}
	return event, anyEvent
}

// victimOfClients returns the next record of a client to evict: the least recently used one of the sticky records, if
// these have more bytes than the others that can be evicted. Else the policy chooses one of the others. Records that the
// current command has written come last, since room was made for them.
func (s *state) victimOfClients() (lru.Ref, bool) {
	other, anyOther := s.cache.Oldest(lru.Policy(s.settings.Eviction), s.began)
	if s.cache.StickyBytes() == 0 {
		return other, anyOther
	}
	sticky, _ := s.cache.OldestSticky()
	others := s.cache.Bytes() - s.cache.ProtectedBytes() - s.cache.StickyBytes() - s.cache.EventBytes()
	switch {
	case !anyOther || other.Stamp > s.began:
		return sticky, true
	case sticky.Stamp > s.began || s.cache.StickyBytes() <= others:
		return other, true
	}
	return sticky, true
}

func (s *state) evictNext() bool {
	victim, ok := s.victim()
	if !ok {
		return false
	}
	s.evictRecord(&victim)
	return true
}

// expireNext removes the record that ends first, if it is past its deadline.
func (s *state) expireNext() bool {
	next, ok := s.cache.NextDeadline()
	if !ok || !past(next.Deadline, s.time) {
		return false
	}
	switch {
	case next.Kind == uint8(op.GhostKind):
		s.removePages(next)
	case next.Kind == uint8(op.TreeKind) && s.Locked(next.Key):
		s.prolong(next.Key)
	default:
		s.change(expired, &next, lru.Item{})
	}
	return true
}

// prolong lets a collection that would end now live a moment longer. A transaction over several groups has locked it, and may
// have prepared a change of some of its pages.
func (s *state) prolong(key []byte) {
	if r := s.ref(op.SlotOf(key), key); r.Kind == uint8(op.TreeKind) && past(r.Deadline, s.time) {
		s.change(amended, &r, lru.Item{Deadline: s.time + lockedLonger, Kind: r.Kind, Protected: true})
	}
}

// lockedLonger is how much longer such a collection lives, in ms.
const lockedLonger = 1000
