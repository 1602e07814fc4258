package raftfsm

import (
	"fmt"

	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/raftfsm/internal/sessions"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
)

// room keeps the records, sessions and transactions of a group within its limit and its quotas. A write takes three steps:
//
//  1. forRecord or Room removes expired and flushed things. It refuses the write if eviction cannot free enough.
//  2. The write changes the records.
//  3. evict frees as much as the write has added (evict.go).
//
// So a refused write evicts nothing. overdraft.go lists when a group may exceed its limit, and shares.go has the limits within it.
// room keeps no count of bytes. It adds up those of the parts that hold them.
type room struct {
	*env
	command  *command
	sessions *sessions.Table
	txns     *txns.Table
	records  *records
	flushes  *flushes

	// pages is the whole state, only for op.RemovePages. That rewrites the inner pages of a tree, as any operation would.
	pages op.State

	// backlog is how many more records the current entry may remove for a lowered limit. Each entry begins with maxBacklog.
	backlog int
}

// maxBacklog is how many records an entry evicts beyond those that make room for its own,
// so that a limit lowered by gigabytes does not stop all for seconds.
const maxBacklog = 512

// Sweep removes records that have moved to another group, then flushed records and those past their deadline, then
// sessions that have ended, then what is kept of transactions past its end; the earliest first. Then
// it classifies records under changed rules, and evicts what a lowered limit has left.
func (rm *room) Sweep(limit int) int {
	n := rm.removeForeign(limit)
	n += rm.sweepFlushed(limit - n)
	rm.command.evicts = !rm.settings.Routine || rm.committedBytes() > rm.idleLimit()
	partition := 0
	for n < limit && (rm.removeEnded() || rm.records.classifySome() || rm.evictOverdue(&partition)) {
		n++
	}
	return n
}

// bytes returns the logical bytes of all records, sessions and transactions.
func (rm *room) bytes() int64 {
	return rm.records.cache.Bytes() - rm.records.attached.evicted + rm.sessions.Bytes() + rm.txns.Bytes()
}

// fixed returns the bytes that are never evicted, with room for the answer to the current command.
func (rm *room) fixed() int64 { return rm.bytes() - rm.pieces() - rm.evictable() + rm.command.reserved }

// marginShare: under rules, a group may exceed its limit by one in so many bytes, see limit and forTables.
const marginShare = 32

// limit is the group's limit. It has a margin while records are unclassified, so that writes need not wait for that to end.
func (rm *room) limit() int64 {
	if rm.records.classifying() {
		return rm.settings.MaxBytes + rm.settings.MaxBytes/marginShare
	}
	return rm.settings.MaxBytes
}

// forTables is Room for sessions and transactions. Under rules they have a margin, so that a full group can still delete.
func (rm *room) forTables(grow int64) *op.Error {
	if rm.settings.Routine && rm.sessions.Bytes()+rm.txns.Bytes()+grow <= rm.workingRoom() {
		return nil
	}
	if rm.records.partitions.ruled {
		return rm.free(grow, rm.settings.MaxBytes/marginShare)
	}
	return rm.free(grow, 0)
}

func (rm *room) Fits(grow int64) bool {
	return rm.command.promised || rm.fixed()+grow <= rm.overdrawn(rm.storeLimit())
}

// Room removes what is past its deadline, and then decisions carried out long ago, until
// grow more bytes fit beside what is never evicted. It removes nothing else, so a failure
// changes nothing that anybody but a GetTxn can see.
func (rm *room) Room(grow int64, rationed op.Ration) *op.Error {
	if err := rm.forShares(rationed); err != nil {
		return err
	}
	if grow <= 0 && rm.records.partitions.ruled {
		return nil
	}
	return rm.free(grow, 0)
}

// free is Room without the shares. The bytes may exceed the limit by margin.
func (rm *room) free(grow, margin int64) *op.Error {
	for !rm.Fits(grow - margin) {
		switch {
		case rm.removeEnded(), rm.records.classifySome(), rm.txns.ForgetDecision(rm.time), rm.txns.ForgetOutcome(rm.time):
		case rm.records.partitions.ruled:
			return &op.Error{Kind: op.KindOutOfMemory, Message: fmt.Sprintf(
				"%d bytes do not fit beside the %d that maxmemory-policy %s and the rules keep; the group's limit is %d (setting max-bytes)",
				grow, rm.fixed(), rm.records.partitions.list[0].policy, rm.settings.MaxBytes)}
		default: // sessions store this answer, so its words must not change
			return &op.Error{Kind: op.KindOutOfMemory, Message: fmt.Sprintf(
				"%d bytes do not fit beside the %d that are never evicted, of protected records, sessions and transactions; the group's limit is %d (setting max-bytes)",
				grow, rm.fixed(), rm.settings.MaxBytes)}
		}
	}
	return nil
}

// forRecord removes what is past its deadline until r fits in place of old, and
// fails if evicting all that can be evicted would not let it fit.
func (rm *room) forRecord(old *lru.Ref, r op.Record) *op.Error {
	if rm.needsNoRoom(op.KindOf(old.Key)) {
		return nil
	}
	cost := lru.Cost(len(old.Key), len(r.Value))
	if rm.settings.Routine && op.KindOf(old.Key) == op.PieceKind {
		return rm.RoomForPieces(cost)
	}
	var freed, freedFixed int64
	if old.Stamp != 0 {
		freed = lru.Cost(len(old.Key), len(old.Value))
	}
	if _, evictable := rm.records.partitions.Classify(old.Key, old.Kind, old.Protected, old.Deadline != 0); !evictable {
		freedFixed = freed
	}
	rm.reclaim(cost - freed)
	if cost <= freedFixed && op.KindOf(old.Key) == op.LockKind {
		return nil // a lock stays and passes on, also in a group that is over its limit
	}
	if r.Lock && rm.AcceptsAnyLock(old.Key) {
		return rm.Room(cost-freedFixed, op.Ration{})
	}
	return rm.Room(cost-freedFixed, op.RationOf(&r, cost-freedFixed))
}

// keepLimit keeps to the limit after a change.
func (rm *room) keepLimit() {
	rm.reclaim(0)
	rm.evict()
}

// reclaim removes what is past its deadline until grow more bytes fit or none is left.
func (rm *room) reclaim(grow int64) {
	for rm.over(rm.committedBytes()+grow) && rm.removeEnded() {
	}
}

// over reports whether something must go to keep to the limit. With what a command adds,
// that is so at once; what a lowered limit has left goes bit by bit.
func (rm *room) over(bytes int64) bool {
	if bytes <= rm.limit() || (!rm.command.evicts || rm.command.sparesSessions) && bytes <= rm.idleLimit() {
		return false
	}
	if bytes <= rm.command.bytesBefore {
		rm.backlog--
		return rm.backlog >= 0
	}
	return true
}

func (rm *room) removeEnded() bool {
	return rm.expireNext() || rm.flushes.removeFlushed() > 0 || rm.expireSession() || rm.txns.ForgetDue(rm.time)
}

// expireNext removes the record that ends first, if it is past its deadline.
func (rm *room) expireNext() bool {
	next, ok := rm.records.cache.NextDeadline()
	if !ok || !past(next.Deadline, rm.time) {
		return false
	}
	switch {
	case ownsPages(&next.Item) && rm.txns.Locked(next.Key):
		rm.records.prolong(next.Key)
	case next.Kind == uint8(op.GhostKind):
		rm.removePages(next)
	default:
		rm.records.change(expired, &next, lru.Item{})
	}
	return true
}

func ownsPages(it *lru.Item) bool { return it.Kind == uint8(op.TreeKind) || isDraft(it) }

// prolong lets a collection or a draft that would end now live a moment longer. A transaction over several groups has locked it, and may
// have prepared a change that needs its pages.
func (rs *records) prolong(key []byte) {
	if r := rs.ref(rs.slotHash.SlotOf(key), key); ownsPages(&r.Item) && past(r.Deadline, rs.time) {
		rs.change(amended, &r, lru.Item{Deadline: rs.time + lockedLonger, Kind: r.Kind, Protected: r.Protected})
	}
}

// lockedLonger is how much longer such a collection lives, in ms.
const lockedLonger = 1000

// sweepFlushed takes up to limit steps, and returns how many. Expired records do not wait for the end of the flush.
func (rm *room) sweepFlushed(limit int) (steps int) {
	for steps < limit && rm.records.flushed != nil {
		if rm.expireNext() {
			steps++
		} else {
			steps += rm.flushes.removeFlushed()
		}
	}
	return min(steps, limit)
}

// expireSession removes the session with the earliest deadline, if that has passed.
func (rm *room) expireSession() bool {
	x := rm.sessions.Due(rm.time)
	if x == nil {
		return false
	}
	rm.sessions.End(x)
	return true
}

// removeEndedUntil removes what is past its deadline until a condition holds. It reports whether it does.
func (rm *room) removeEndedUntil(holds func() bool) bool {
	for !holds() {
		if !rm.removeEnded() {
			return false
		}
	}
	return true
}
