package txnop

import (
	"slices"

	"github.com/ringraft/ringraft/internal/data/prefixlock"
	"github.com/ringraft/ringraft/internal/op"
)

// LockPrefixes keeps others from writing the keys under some prefixes of a group, for some seconds. The holder ends the lock with a
// transaction whose first operation deletes the record at Key. That also deletes the keys that the holder has listed. See
// docs/decisions/0119-invalidation.md.
//
// Result: Unmet reports that the lock has ended before this extension. Found reports that a prepared transaction still has a key under it.
type LockPrefixes struct {
	Slots    []uint16 // as in Flush
	ID       uint64   // random
	Prefixes [][]byte // are added to those that it has
	Extend   bool     // the lock must exist
	Release  bool     // it ends, and deletes nothing. With Prefixes, the leader refuses that as it would refuse their lock
}

func (LockPrefixes) Code() op.Code       { return op.CodeLockPrefixes }
func (o LockPrefixes) NumSlots() int     { return len(o.Slots) }
func (o LockPrefixes) Slot(i int) uint16 { return o.Slots[i] }

// Key returns that of the lock's record.
func (o LockPrefixes) Key() []byte {
	return op.AttachedKey(o.Slots[0], op.PieceKind, prefixlock.Name(o.ID))
}

func (o LockPrefixes) Check(op.Limits) *op.Error {
	tooLong := func(prefix []byte) bool { return len(prefix) > prefixlock.MaxPrefixBytes }
	switch {
	case len(o.Slots) == 0:
		return op.Invalid("slots", "there are none")
	case len(o.Prefixes) > prefixlock.MaxPrefixes, slices.ContainsFunc(o.Prefixes, tooLong):
		return op.Invalid("prefixes", "the limit is %d prefixes of %d bytes", prefixlock.MaxPrefixes, prefixlock.MaxPrefixBytes)
	}
	return nil
}

func (o LockPrefixes) AppendTo(b []byte) []byte {
	b = op.AppendKeys(op.AppendUint(op.AppendSlotBitmap(b, o.Slots), o.ID), o.Prefixes)
	return op.AppendBool(op.AppendBool(b, o.Extend), o.Release)
}

func decodeLockPrefixes(r *op.Decoder) op.Op {
	return LockPrefixes{
		Slots: r.SlotBitmap(), ID: r.Uint("id"), Prefixes: r.KeysUpTo(prefixlock.MaxPrefixes), Extend: r.Bool("extend"), Release: r.Bool("release"),
	}
}

func (o LockPrefixes) Apply(s op.State) op.Result {
	if err := o.Check(op.Limits{}); err != nil {
		return op.Fail(err) // a log must not hold it
	}
	key := o.Key()
	old, held := s.Lookup(key)
	switch {
	case s.Locked(key): // its commit is prepared
		return op.Fail(op.Locked(key))
	case o.Release:
		releasePrefixes(s, key)
		return op.Result{}
	case o.Extend && !held:
		return op.Result{Unmet: true}
	}
	value := slices.Clone(old.Value)
	for _, prefix := range o.Prefixes {
		value = prefixlock.Append(value, prefix)
	}
	o.Prefixes = slices.Collect(prefixlock.All(value))
	if err := o.Check(op.Limits{}); err != nil {
		return op.Fail(err)
	}
	overlaps, prepared := s.(op.Group).PrefixConflicts(key, o.Prefixes)
	if overlaps {
		return op.Fail(&op.Error{Kind: op.KindLocked, Message: "another script or transaction has locked the same prefix"})
	}
	_, _, err := s.Store(key, op.Record{Value: value, Deadline: s.Now() + prefixlock.Lease, Protected: true})
	return op.Result{Found: prepared, Err: err}
}

// releasePrefixes removes the lists first, so that the removal of the lock deletes no key.
func releasePrefixes(s op.State, lock []byte) {
	for number := 0; ; number++ {
		_, existed := s.Remove(prefixlock.ListKey(lock, number))
		if !existed {
			break
		}
	}
	s.Remove(lock)
}

// PrefixLockOf returns the key of the lock that a transaction in one group ends, or a group's part in one. Otherwise it returns nil.
func PrefixLockOf(o op.Op) []byte {
	t, _ := txnOf(o)
	return t.prefixLock()
}

func (o Txn) prefixLock() []byte {
	if len(o.Then) == 0 {
		return nil
	}
	first, deletes := o.Then[0].(op.Delete)
	if !deletes || op.KindOf(first.Key) != op.PieceKind || !prefixlock.IsLock(first.Key) {
		return nil
	}
	return first.Key
}
