package state

import (
	"bytes"
	"slices"

	"github.com/ringraft/ringraft/internal/data/prefixlock"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
)

// prefixLockOps enforces prefix locks. While the record of a lock lives, only expiry and eviction change a key under it. See txnop.LockPrefixes.
type prefixLockOps struct{ core }

func covers(prefixes prefixlock.Prefixes, key []byte) bool {
	return len(key) > 0 && prefixes.Cover(key) && op.KindOf(key) == op.ValueKind
}

// isHeld is true beyond the lock's deadline if its commit is prepared.
func (p *prefixLockOps) isHeld(lock []byte) bool {
	_, alive := p.records.Peek(lock)
	return alive || p.txns.Locked(lock)
}

// HasPrefixLocks may count one that has expired.
func (p *prefixLockOps) HasPrefixLocks() bool { return len(p.records.PrefixLocks().All()) > 0 }

// PrefixLockOn returns a key of o that is under the lock of somebody else, or nil.
func (p *prefixLockOps) PrefixLockOn(o op.Write) []byte { return p.prefixLockOn(o, false) }

// lockedKeyOf returns a key of an operation that a transaction or a prefix lock holds, or nil. The parts of
// transactions judge locks themselves, since they know their own.
func (p *prefixLockOps) lockedKeyOf(o op.Op) []byte {
	if op.SpecOf(o.Code()).Class == op.ClassPart {
		return nil
	}
	if p.HasPrefixLocks() {
		if key := p.prefixLockOn(o, onlyReads(o)); key != nil {
			return key
		}
	}
	for _, key := range p.records.Hash().Keys(o) {
		if p.txns.Locked(key) {
			return key
		}
	}
	return nil
}

// prefixLockOn lets a reader pass until the commit of a lock is prepared.
func (p *prefixLockOps) prefixLockOn(o op.Op, reader bool) []byte {
	own := txnop.PrefixLockOf(o)
	keys := p.records.Hash().Keys(o)
	for _, l := range p.records.PrefixLocks().All() {
		if bytes.Equal(l.Key, own) || !p.isHeld(l.Key) || reader && !p.txns.Locked(l.Key) {
			continue
		}
		if i := slices.IndexFunc(keys, func(key []byte) bool { return covers(l.Prefixes, key) }); i >= 0 {
			return keys[i]
		}
	}
	return nil
}

func onlyReads(o op.Op) bool {
	reads := true
	opcodec.EachPart(o, func(part op.Op) { reads = reads && op.Has(part, op.ReadOnly) })
	return reads && o.Code() != op.CodeOnce
}

// PrefixConflicts reports whether another lock overlaps some prefixes, and whether a prepared transaction has a key under them.
func (p *prefixLockOps) PrefixConflicts(own []byte, prefixes [][]byte) (overlaps, prepared bool) {
	overlaps = slices.ContainsFunc(p.records.PrefixLocks().All(), func(l prefixlock.Lock) bool {
		return !bytes.Equal(l.Key, own) && p.isHeld(l.Key) && l.Prefixes.Overlap(prefixes)
	})
	prepared = p.txns.AnyLock(func(key string, _ *txns.Record) bool { return covers(prefixes, []byte(key)) })
	return overlaps, prepared
}

// DeleterOf returns the prepared part whose lists may have a key, or nil.
func (p *prefixLockOps) DeleterOf(key []byte) *txns.Record {
	for _, l := range p.records.PrefixLocks().All() {
		if part := p.txns.WithEffectOn(l.Key); part != nil && covers(l.Prefixes, key) {
			return part
		}
	}
	return nil
}

// breakPrefixLocks ends the locks in some databases, unless their commits are prepared. Their holders must run again.
func (p *prefixLockOps) breakPrefixLocks(databases database.Set) {
	for _, l := range slices.Clone(p.records.PrefixLocks().All()) {
		if l.Prefixes.InAny(databases) && !p.txns.Locked(l.Key) {
			p.records.PrefixLocks().Break(l.Key)
		}
	}
}
