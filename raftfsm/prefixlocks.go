package raftfsm

import (
	"bytes"
	"slices"

	"github.com/ringraft/ringraft/internal/data/prefixlock"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
)

// This file enforces prefix locks, and deletes the keys that their holders have listed. While the record of a lock lives, only expiry and
// eviction change a key under it. See op.LockPrefixes.

// prefixLock is the decoded record of a lock.
type prefixLock struct {
	key      []byte
	prefixes prefixlock.Prefixes
}

// prefixLocks are sorted by key, and may have expired.
type prefixLocks []prefixLock

// count adds a piece, or removes it with a sign of -1.
func (all *prefixLocks) count(key []byte, it *lru.Item, sign int64) {
	if !prefixlock.IsLock(key) {
		return
	}
	at, found := slices.BinarySearchFunc(*all, key, func(l prefixLock, key []byte) int { return bytes.Compare(l.key, key) })
	if found {
		*all = slices.Delete(*all, at, at+1)
	}
	if sign > 0 {
		*all = slices.Insert(*all, at, prefixLock{bytes.Clone(key), slices.Collect(prefixlock.All(bytes.Clone(it.Value)))})
	}
}

func (l *prefixLock) covers(key []byte) bool {
	return len(key) > 0 && l.prefixes.Cover(key) && op.KindOf(key) == op.ValueKind
}

// PrefixLocks returns the locks at the last complete entry, without waiting for the next one. Some may have expired. The caller must not
// change them.
func (f *FSM) PrefixLocks() []prefixlock.Lock {
	if locks := f.prefixLocks.Load(); locks != nil {
		return *locks
	}
	return nil
}

// publishPrefixLocks updates what PrefixLocks returns. The caller holds mu.
func (f *FSM) publishPrefixLocks() {
	current := f.state.records.attached.prefixLocks
	unchanged := slices.EqualFunc(current, f.PrefixLocks(), func(now prefixLock, before prefixlock.Lock) bool {
		return bytes.Equal(now.key, before.Key) && len(now.prefixes) == len(before.Prefixes) // they only grow
	})
	if unchanged {
		return
	}
	locks := make([]prefixlock.Lock, len(current))
	for i, l := range current {
		locks[i] = prefixlock.Lock{Key: l.key, Prefixes: l.prefixes}
	}
	f.prefixLocks.Store(&locks)
}

// isHeld is true beyond the lock's deadline if its commit is prepared.
func (s *state) isHeld(l *prefixLock) bool {
	_, alive := s.Peek(l.key)
	return alive || s.Locked(l.key)
}

// HasPrefixLocks may count one that has expired.
func (s *state) HasPrefixLocks() bool { return len(s.records.attached.prefixLocks) > 0 }

// PrefixLockOn returns a key of o that is under the lock of somebody else, or nil.
func (s *state) PrefixLockOn(o op.Write) []byte { return s.prefixLockOn(o, false) }

// prefixLockOn lets a reader pass until the commit of a lock is prepared.
func (s *state) prefixLockOn(o op.Op, reader bool) []byte {
	own := op.PrefixLockOf(o)
	keys := s.slotHash.Keys(o)
	for _, l := range s.records.attached.prefixLocks {
		if bytes.Equal(l.key, own) || !s.isHeld(&l) || reader && !s.Locked(l.key) {
			continue
		}
		if i := slices.IndexFunc(keys, l.covers); i >= 0 {
			return keys[i]
		}
	}
	return nil
}

func onlyReads(o op.Op) bool {
	reads := true
	op.EachPart(o, func(part op.Op) { reads = reads && op.Has(part, op.ReadOnly) })
	return reads && o.Code() != op.CodeOnce
}

// PrefixConflicts reports whether another lock overlaps some prefixes, and whether a prepared transaction has a key under them.
func (s *state) PrefixConflicts(own []byte, prefixes [][]byte) (overlaps, prepared bool) {
	wanted := prefixLock{own, prefixes}
	overlaps = slices.ContainsFunc(s.records.attached.prefixLocks, func(l prefixLock) bool {
		return !bytes.Equal(l.key, own) && s.isHeld(&l) && l.prefixes.Overlap(prefixes)
	})
	prepared = s.txns.AnyLock(func(key string, _ *txns.Record) bool { return wanted.covers([]byte(key)) })
	return overlaps, prepared
}

// deleterOf returns the prepared part whose lists may have a key, or nil.
func (s *state) deleterOf(key []byte) *txns.Record {
	for _, l := range s.records.attached.prefixLocks {
		if part := s.txns.WithEffectOn(l.key); part != nil && l.covers(key) {
			return part
		}
	}
	return nil
}

// deleteListed deletes the lists of a lock, and their keys. It takes expired lists too, since they were alive at Prepare.
func (rs *records) deleteListed(lock []byte) {
	slot := rs.slotHash.SlotOf(lock)
	for number := 0; ; number++ {
		list := rs.ref(slot, prefixlock.ListKey(lock, number))
		if list.Stamp == 0 {
			return
		}
		keys := bytes.Clone(list.Value)
		rs.change(removed, &list, lru.Item{})
		for key := range prefixlock.All(keys) {
			if op.KindOf(key) == op.ValueKind {
				rs.remove(key)
			}
		}
	}
}

// breakPrefixLocks ends the locks in some databases, unless their commits are prepared. Their holders must run again.
func (s *state) breakPrefixLocks(databases database.Set) {
	for _, l := range slices.Clone(s.records.attached.prefixLocks) {
		if l.prefixes.InAny(databases) && !s.Locked(l.key) {
			s.records.remove(l.key)
		}
	}
}

// isOfPrefixLock reports whether a record is a lock, or one of its lists.
func isOfPrefixLock(r *lru.Ref) bool {
	return r.Kind == uint8(op.PieceKind) && (prefixlock.IsLock(r.Key) || prefixlock.IsList(r.Key))
}
