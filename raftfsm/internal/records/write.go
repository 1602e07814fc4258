package records

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
)

// This file has the changes that operations ask for. Package limits has admitted them before.

// Consume carries out r and returns true, if it is an instruction and no record to store. prepared says that r is an effect of a prepared
// transaction.
func (t *Table) Consume(key []byte, r *op.Record, prepared bool) bool {
	consume := t.kindOf(key).consume
	return consume != nil && consume(t, key, *r, prepared)
}

// Put stores a copy of r in the place of old, which Live has returned. That makes it the most recently used record.
func (t *Table) Put(old *lru.Ref, r *op.Record) (version uint64) {
	version = t.change(stored, old, itemOf(t, old, r))
	if r.Loaded {
		t.leases.finish(old.Key)
	}
	afterWrite(t, old.Key)
	if afterPut := t.kindOf(old.Key).afterPut; afterPut != nil {
		afterPut(t, old.Key, r.Value)
	}
	return version
}

// Amend changes the deadline and the protection of a live record.
func (t *Table) Amend(old *lru.Ref, head Head) (version uint64) {
	version = t.change(amended, old, amendedItem(t, old, head))
	afterWrite(t, old.Key)
	return version
}

// Head is what Amend changes.
type Head struct {
	Deadline  int64
	Protected bool
	Lock      bool // the record becomes the lock of a Redis client
}

// Remove deletes a key, and returns the version of that change.
func (t *Table) Remove(key []byte) (version uint64, existed bool) {
	if beforeRemove := t.kindOf(key).beforeRemove; beforeRemove != nil {
		beforeRemove(t, key)
	}
	return removeAlone(t, key)
}

// removeAlone is Remove without the effects of the key's kind.
func removeAlone(t *Table, key []byte) (version uint64, existed bool) {
	old := t.Live(key)
	existed = old.Stamp != 0
	if existed {
		version = t.change(removed, &old, lru.Item{})
	} else {
		t.sampling.noteAbsentDelete(&old)
	}
	afterWrite(t, key)
	return version, existed
}

// Complete ends the entry at an index. Readers of the feed see its changes from now on.
func Complete(t *Table, index uint64) {
	if t.memory != nil {
		t.hashes.value = nil // another value may get its address
	}
	t.feed.Complete(index)
}
