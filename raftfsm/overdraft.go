package raftfsm

import (
	"fmt"

	"github.com/ringraft/ringraft/internal/claim"
	"github.com/ringraft/ringraft/op"
)

// With the setting Routine, a group may be over its limit in three ways. Without it, all of them are 0.
//
//   - A write that empties the group has an overdraft, see [op.Overdraft].
//   - Pending writes evict nothing, because they may still be refused. These are the pieces of staged transactions, drafts of strings, and
//     prepared parts.
//   - Sessions and decisions have some room of their own. They evict only when the next record is stored. With the setting
//     Compact, so do the few records that elections, splits and restores store. With the setting LongRecords, neither takes room
//     from the keys of an undo, so what has filled the group fits again.

const (
	// smallOverdraftShare: a small overdraft is one in so many bytes of the limit or the quota.
	smallOverdraftShare = claim.OverdraftShare
	// fullOverdraft is more bytes than any group has.
	fullOverdraft = 1 << 60
	// leastWorkingRoom is the room for sessions and transactions in a small group, in bytes.
	leastWorkingRoom = 128 << 10
	// extraPieceRoom is how much larger than the group its staged transactions may be, in bytes. One that deletes names each key twice.
	extraPieceRoom = 32 << 20
)

func (s *state) SetOverdraft(overdraft op.Overdraft) (before op.Overdraft) {
	before = s.command.overdraft
	s.command.overdraft = overdraft
	return before
}

// SpareSessions lasts until the next command.
func (s *state) SpareSessions() { s.command.sparesSessions = s.settings.LongRecords }

// storeLimit returns the limit for what is never evicted, with the room for the current answer.
func (rm *room) storeLimit() int64 {
	if rm.command.sparesSessions {
		return rm.idleLimit() + rm.command.reserved
	}
	return rm.limit()
}

// overdrawn returns a limit with the overdraft of the current write.
func (rm *room) overdrawn(limit int64) int64 {
	switch rm.command.overdraft {
	case op.SmallOverdraft:
		return limit + limit/smallOverdraftShare
	case op.FullOverdraft:
		return fullOverdraft
	}
	return limit
}

// pieces returns the bytes of staged transactions that take no room from others.
func (rm *room) pieces() int64 {
	if !rm.settings.Routine {
		return 0
	}
	return rm.records.attached.pieces
}

// committedBytes returns the bytes that eviction keeps within the limit: all but those of pending writes.
func (rm *room) committedBytes() int64 {
	if !rm.settings.Routine {
		return rm.bytes()
	}
	return rm.bytes() - rm.records.attached.pieces - rm.txns.PreparedBytes()
}

// workingRoom returns how many bytes sessions and transactions may have, however full the group is.
func (rm *room) workingRoom() int64 {
	if !rm.settings.Routine {
		return 0
	}
	return max(rm.settings.MaxBytes/marginShare, leastWorkingRoom)
}

// idleLimit returns the limit while no record is stored.
func (rm *room) idleLimit() int64 {
	limit := rm.limit() + min(rm.sessions.Bytes()+rm.txns.Bytes()-rm.txns.PreparedBytes(), rm.workingRoom())
	if rm.settings.Compact {
		limit += rm.records.attached.ofGroup
	}
	return limit
}

// needsNoRoom reports whether records of a kind are stored now however full the group is, without an eviction.
func (rm *room) needsNoRoom(kind op.RecordKind) bool {
	return rm.command.freeing || kind == op.TermKind && rm.settings.Compact
}

// RoomForPieces bounds the staged transactions and drafts. Whether one of them fits is known only when it is applied.
func (rm *room) RoomForPieces(cost int64) *op.Error {
	most := max(rm.settings.MaxBytes, rm.committedBytes()) + extraPieceRoom
	if rm.removeEndedUntil(func() bool { return rm.records.attached.pieces+cost <= most }) {
		return nil
	}
	return &op.Error{Kind: op.KindOutOfMemory, Message: fmt.Sprintf(
		"large transactions in progress have %d bytes, and the group's limit is %d (setting max-bytes)", rm.records.attached.pieces+cost, rm.settings.MaxBytes)}
}
