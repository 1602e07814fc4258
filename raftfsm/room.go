package raftfsm

import (
	"fmt"

	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

// Sweep removes records that have moved to another group, then flushed records and those past their deadline, then
// sessions that have ended, then what is kept of transactions past its end; the earliest first. Then
// it classifies records under changed rules, and evicts what a lowered limit has left.
func (s *state) Sweep(limit int) int {
	n := s.removeForeign(limit)
	n += s.sweepFlushed(limit - n)
	s.evicts = !s.settings.Routine || s.committedBytes() > s.idleLimit()
	for n < limit && (s.removeEnded() || s.classifySome() || s.evictOverdue()) {
		n++
	}
	return n
}

// bytes is the logical bytes of all there is, fixed those of what is never evicted,
// with room for the answer to the command being applied.
func (s *state) bytes() int64 {
	return s.cache.Bytes() - s.attached.evicted + s.sessions.Bytes() + s.txns.Bytes()
}

func (s *state) fixed() int64 { return s.bytes() - s.pieces() - s.evictable() + s.reserved }

// marginShare: under rules, a group may exceed its limit by one in so many bytes, see limit and roomToWork.
const marginShare = 32

// limit is the group's limit. It has a margin while records are unclassified, so that writes need not wait for that to end.
func (s *state) limit() int64 {
	if s.classifying() {
		return s.settings.MaxBytes + s.settings.MaxBytes/marginShare
	}
	return s.settings.MaxBytes
}

// roomToWork is Room for sessions and transactions. Under rules they have a margin, so that a full group can still delete.
func (s *state) roomToWork(grow int64) *op.Error {
	if s.settings.Routine && s.sessions.Bytes()+s.txns.Bytes()+grow <= s.workingRoom() {
		return nil
	}
	if s.partitions.ruled {
		return s.room(grow, s.settings.MaxBytes/marginShare)
	}
	return s.room(grow, 0)
}

func (s *state) Cost(key, value int) int64 { return lru.Cost(key, value) }

func (s *state) Fits(grow int64) bool {
	return s.promised || s.fixed()+grow <= s.overdrawn(s.storeLimit())
}

// Room removes what is past its deadline, and then decisions carried out long ago, until
// grow more bytes fit beside what is never evicted. It removes nothing else, so a failure
// changes nothing that anybody but a GetTxn can see.
func (s *state) Room(grow int64, rationed op.Ration) *op.Error {
	if err := s.roomForRationed(rationed); err != nil {
		return err
	}
	if grow <= 0 && s.partitions.ruled {
		return nil
	}
	return s.room(grow, 0)
}

func (s *state) room(grow, margin int64) *op.Error {
	for !s.Fits(grow - margin) {
		switch {
		case s.removeEnded(), s.classifySome(), s.txns.ForgetDecision(s.time), s.txns.ForgetOutcome(s.time):
		case s.partitions.ruled:
			return &op.Error{Kind: op.KindOutOfMemory, Message: fmt.Sprintf(
				"%d bytes do not fit beside the %d that maxmemory-policy %s and the rules keep; the group's limit is %d (setting max-bytes)",
				grow, s.fixed(), s.partitions.list[0].policy, s.settings.MaxBytes)}
		default: // sessions store this answer, so its words must not change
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
	if s.needsNoRoom(op.KindOf(old.Key)) {
		return nil
	}
	cost := lru.Cost(len(old.Key), len(r.Value))
	if s.settings.Routine && op.KindOf(old.Key) == op.PieceKind {
		return s.RoomForPieces(cost)
	}
	var freed, freedFixed int64
	if old.Stamp != 0 {
		freed = lru.Cost(len(old.Key), len(old.Value))
	}
	if _, evictable := s.partitions.Classify(old.Key, old.Kind, old.Protected, old.Deadline != 0); !evictable {
		freedFixed = freed
	}
	s.reclaim(cost - freed)
	if cost <= freedFixed && op.KindOf(old.Key) == op.LockKind {
		return nil // a lock stays and passes on, also in a group that is over its limit
	}
	if r.Lock && s.AcceptsAnyLock(old.Key) {
		return s.Room(cost-freedFixed, op.Ration{})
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
	for s.over(s.committedBytes()+grow) && s.removeEnded() {
	}
}

// over reports whether something must go to keep to the limit. With what a command adds,
// that is so at once; what a lowered limit has left goes bit by bit.
func (s *state) over(bytes int64) bool {
	if bytes <= s.limit() || (!s.evicts || s.sparesSessions) && bytes <= s.idleLimit() {
		return false
	}
	if bytes <= s.found {
		s.backlog--
		return s.backlog >= 0
	}
	return true
}

func (s *state) removeEnded() bool {
	return s.expireNext() || s.removeFlushed() > 0 || s.endNext() || s.txns.ForgetDue(s.time)
}

// expireNext removes the record that ends first, if it is past its deadline.
func (s *state) expireNext() bool {
	next, ok := s.cache.NextDeadline()
	if !ok || !past(next.Deadline, s.time) {
		return false
	}
	switch {
	case ownsPages(&next.Item) && s.Locked(next.Key):
		s.prolong(next.Key)
	case next.Kind == uint8(op.GhostKind):
		s.removePages(next)
	default:
		s.change(expired, &next, lru.Item{})
	}
	return true
}

func ownsPages(it *lru.Item) bool { return it.Kind == uint8(op.TreeKind) || isDraft(it) }

// prolong lets a collection or a draft that would end now live a moment longer. A transaction over several groups has locked it, and may
// have prepared a change that needs its pages.
func (s *state) prolong(key []byte) {
	if r := s.ref(s.slotHash.SlotOf(key), key); ownsPages(&r.Item) && past(r.Deadline, s.time) {
		s.change(amended, &r, lru.Item{Deadline: s.time + lockedLonger, Kind: r.Kind, Protected: r.Protected})
	}
}

// lockedLonger is how much longer such a collection lives, in ms.
const lockedLonger = 1000
