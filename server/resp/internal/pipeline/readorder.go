package pipeline

import (
	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/command"
)

// This file decides which reads are part of a commit. A read that stays outside runs after it, and another client could notice that.
// So by default, only the reads behind the last write stay outside. With WRITEORDER key, a read joins only for a
// later unit with its key, or at the cluster port with its slot.

// ordersReads reports whether all commands of the connection must show their order. Weaker read levels can show older states anyway.
func (p *Pipeline) ordersReads() bool {
	level := p.session.Options.Level
	return !p.session.OrderByKey && (level == op.Fresh || level == op.Linearizable || level == op.Available)
}

// readOrder says how a read depends on the writes of its step. A read outside the commit runs after it, and conflicts with nobody.
type readOrder uint8

const (
	independent readOrder = iota
	afterWrite            // an earlier unit writes its key. Outside the commit, it must wait until this node has applied that
	beforeWrite           // a later unit may write its key, or reads it within the commit, so it must be part of the commit
)

// keyMark says how the units that a pass has visited use a key.
type keyMark uint8

const (
	inCommit    keyMark = 1 << iota // a later unit that is part of the commit
	written                         // an earlier write
	readOutside                     // an earlier read that runs after the commit
)

// orderReads sets the order of all reads. If they are tracked or ordered, none stays behind between two writes.
func (x *planner) orderReads(s *survey, tracked, ordered bool) {
	if x.marks == nil {
		x.marks = map[uint64]keyMark{}
	}
	defer clear(x.marks)
	x.findReadsBeforeWrites(s, tracked || ordered)
	if !tracked {
		x.findReadsAfterWrites(s.units, ordered)
	}
}

func (x *planner) findReadsBeforeWrites(s *survey, allJoin bool) {
	for i := len(s.units) - 1; i >= 0; i-- {
		u := &s.units[i]
		if u.done || u.kind == message {
			continue
		}
		if u.kind == write {
			x.mark(u, inCommit)
			continue
		}
		u.order = independent
		if i < s.lastWrite && (allJoin || i < s.lastHiddenWrite || u.hidesKeys() || x.marksOf(u)&inCommit != 0) {
			u.order = beforeWrite
			allJoin = allJoin || u.hidesKeys()
		}
		if u.order == beforeWrite && !allJoin {
			x.mark(u, inCommit)
		}
	}
}

func (x *planner) findReadsAfterWrites(units []unit, ordered bool) {
	anyOutside := false
	for i := range units {
		u := &units[i]
		switch {
		case u.done, u.kind == message, u.order == beforeWrite:
		case u.kind == write:
			x.mark(u, written)
		case x.marksOf(u)&(written|readOutside) == written && !(anyOutside && u.hidesKeys()):
			u.order = afterWrite
		case u.hidesKeys(), ordered:
			return
		default:
			x.mark(u, readOutside)
			anyOutside = true
		}
	}
}

func (x *planner) placeOf(key []byte) uint64 {
	if x.bySlot {
		return uint64(command.SlotOfKey(key))
	}
	return xxhash.Sum64(key)
}

// beforeOutsideRead returns the units in front of the first read that runs after the commit.
func beforeOutsideRead(units []unit) []unit {
	for i := range units {
		if u := &units[i]; !u.done && u.kind == read && u.order == independent {
			return units[:i]
		}
	}
	return units
}

func (x *planner) mark(u *unit, mark keyMark) {
	for _, key := range x.keysOf(u) {
		x.marks[x.placeOf(key)] |= mark
	}
}

func (x *planner) marksOf(u *unit) (marks keyMark) {
	for _, key := range x.keysOf(u) {
		marks |= x.marks[x.placeOf(key)]
	}
	return marks
}

// withReadsAfterWrites plans the series of a follower, which applies the commit only some time after its result. The first slow read waits
// for that, and so do those behind it.
func (p *Pipeline) withReadsAfterWrites(units []unit, group uint64) []*unit {
	allFast := fitSeries(units)
	members := p.batch.planner.choose(units, func(u *unit) bool {
		if u.order != afterWrite {
			return u.kind == write || u.order == beforeWrite
		}
		joins := u.op != nil || u.splits && p.isDirect(u)
		allFast = allFast && joins && u.Has(command.Fast)
		return allFast
	})
	for _, u := range members {
		u.group = group
	}
	return members
}
