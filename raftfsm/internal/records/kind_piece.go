package records

import (
	"bytes"
	"slices"

	"github.com/ringraft/ringraft/internal/data/prefixlock"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
)

// A piece is a part of a staged write, a prefix lock, or a list of keys that the holder of such a lock deletes. See txnop.LockPrefixes.

// PrefixLocks are the decoded records of the locks.
type PrefixLocks struct {
	table *Table
	all   []prefixlock.Lock // sorted by key. Some may have expired
}

// All returns the locks. The slice is valid until the next change, and nobody may change it.
func (p *PrefixLocks) All() []prefixlock.Lock { return p.all }

// Break ends a lock, and deletes no key.
func (p *PrefixLocks) Break(lock []byte) { removeAlone(p.table, lock) }

func indexPrefixLock(t *Table, piece lru.Ref, sign int64) {
	if !prefixlock.IsLock(piece.Key) {
		return
	}
	p := &t.prefixLocks
	at, found := slices.BinarySearchFunc(p.all, piece.Key, func(l prefixlock.Lock, key []byte) int { return bytes.Compare(l.Key, key) })
	if found {
		p.all = slices.Delete(p.all, at, at+1)
	}
	if sign > 0 {
		prefixes := slices.Collect(prefixlock.All(bytes.Clone(piece.Value)))
		p.all = slices.Insert(p.all, at, prefixlock.Lock{Key: bytes.Clone(piece.Key), Prefixes: prefixes})
	}
}

// endLeasesUnderLock is needed because the holder of a lock deletes only the keys that exist.
func endLeasesUnderLock(t *Table, key, value []byte) {
	if prefixlock.IsLock(key) {
		prefixes := prefixlock.Prefixes(slices.Collect(prefixlock.All(value)))
		t.leases.end(prefixes.Cover)
	}
}

// commitPrefixLock deletes the lists of a lock, and their keys. It takes expired lists too, since they were alive at Prepare.
func commitPrefixLock(t *Table, lock []byte) {
	if !prefixlock.IsLock(lock) {
		return
	}
	slot := t.hash.SlotOf(lock)
	for number := 0; ; number++ {
		list := t.Ref(slot, prefixlock.ListKey(lock, number))
		if list.Stamp == 0 {
			return
		}
		keys := bytes.Clone(list.Value)
		t.change(removed, &list, lru.Item{})
		for key := range prefixlock.All(keys) {
			if op.KindOf(key) == op.ValueKind {
				removeAlone(t, key)
			}
		}
	}
}

func isOfPrefixLock(piece lru.Ref) bool {
	return prefixlock.IsLock(piece.Key) || prefixlock.IsList(piece.Key)
}
