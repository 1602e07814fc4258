package exec

import (
	"hash/maphash"

	"github.com/ringraft/ringraft/internal/op"
)

// Under a prefix lock, no key appears. So a node without a replica can list the keys of a slot once, in place of a round trip for each
// name. A slot may have far more keys than the run wants, so each page of the list is paid for by some single reads.

const (
	readsPerPage = 2
	// hashCost is the memory of a key in a slotKeys, in bytes.
	hashCost = 24
)

// slotRange is the keys of a slot under one prefix of the lock.
type slotRange struct {
	slot   uint16
	prefix int
}

// slotKeys is what a run knows of a slotRange. With a random seed, a collision among the hashes of one slot is too unlikely to matter.
type slotKeys struct {
	reads  int
	cursor []byte // empty once the list is complete
	seed   maphash.Seed
	hashes map[uint64]struct{}
}

// isStored reports whether there is a record at a key, and keeps nothing. It needs a prefix lock.
func (k *Locking) isStored(key []byte) bool {
	t := k.tx
	s := t.source
	k.lockKey(key)
	if t.err != nil {
		return false
	}
	local := s.here(t.ctx, wanted{key: key, extent: noValue})
	if local {
		return s.found.at(s.due).Version != 0
	}
	stored, known := k.lookUpInSlot(key)
	if known {
		return stored
	}
	res := s.ask(t.ctx, op.Stat{Key: key})
	t.fail(res.Err)
	return res.Found
}

// lookUpInSlot answers from the list of the key's slot, if that is complete.
func (k *Locking) lookUpInSlot(key []byte) (stored, known bool) {
	s := k.tx.source
	if s.lock == nil || !s.hasMissed(key) || op.KindOf(key) != op.ValueKind {
		return false, false
	}
	where := slotRange{s.groups.SlotOf(key), s.lock.job.scope.prefixes.Index(key)}
	keys := s.slots[where]
	if keys == nil {
		keys = &slotKeys{cursor: op.ScanCursor(where.slot, nil), seed: maphash.MakeSeed(), hashes: map[uint64]struct{}{}}
		s.slots[where] = keys
	}
	keys.reads++
	if len(keys.cursor) > 0 && keys.reads%readsPerPage == 0 {
		k.listPage(where, keys)
	}
	_, stored = keys.hashes[maphash.Bytes(keys.seed, key)]
	return stored, len(keys.cursor) == 0
}

func (k *Locking) listPage(where slotRange, keys *slotKeys) {
	t := k.tx
	prefix := t.source.lock.job.scope.prefixes[where.prefix]
	res := t.source.ask(t.ctx, op.Scan{Prefix: prefix, Cursor: keys.cursor, Last: where.slot, Limit: op.MaxKeys})
	t.fail(res.Err)
	keys.cursor = res.Next
	for _, it := range res.Items {
		keys.hashes[maphash.Bytes(keys.seed, it.Key)] = struct{}{}
	}
	t.memory.HoldUnlimited(hashCost * len(res.Items))
}
