package records

import (
	"iter"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
)

// kinds has a row for each kind of record that is special to the state machine. Any other kind is stored, counted, expired and evicted
// without a word here. The gate looks a row up by the key, or by the item where the key does not tell.
var kinds = kindTable{
	op.ValueKind:      {traits: ofClients | inDumps | resizable},
	op.TreeKind:       {traits: resizable | hasPages, index: indexFields, neededByFinish: func(lru.Ref) bool { return true }},
	op.ClientLockKind: {index: countClientLock},
	op.PageKind:       {traits: resizable, announce: announcePage},
	op.GhostKind:      {traits: Tombstone, index: countDraft, neededByFinish: isDraft},
	op.QueueKind:      {traits: hasPages | Lasting, announce: wakeReaders},
	op.OutboxKind:     {traits: Lasting, announce: wakeConsumers},
	op.LockKind:       {traits: Lasting | PassesOn, announce: wakeNextHolder},
	op.FunctionKind:   {traits: inDumps},
	op.EvictedKind:    {traits: free},
	op.TermKind:       {traits: OfGroup, index: indexGroupRecord},
	op.DeliveryKind:   {index: indexDelivery},
	op.NamesKind:      {consume: consumeNames},
	op.MediaKind:      {follower: &follower{companion: mediaOf}},
	op.WatchKind:      {consume: consumeTransient, follower: &follower{beforeCreate: endWatch}},
	op.LeaseKind:      {index: indexLease, announce: wakeReaders, follower: &follower{afterWrite: endLease}},
	op.PieceKind: {
		traits: Staged, index: indexPrefixLock, afterPut: endLeasesUnderLock, beforeRemove: commitPrefixLock, neededByFinish: isOfPrefixLock,
	},
}

type kindTable [op.MaxKinds]kind

// kind is a row of the table. Each function may be nil. None takes a pointer to a record, which would move that record to the heap.
type kind struct {
	traits Traits
	// index follows the records of the kind. The sign is 1 for a new record and -1 for a removed one. What it builds is in no snapshot:
	// loading one calls it for each record.
	index func(t *Table, r lru.Ref, sign int64)
	// announce wakes those who wait for a change of the record. hash is that of the key.
	announce func(t *Table, key []byte, hash uint64, old, next []byte)
	// consume is for [Table.Consume].
	consume func(t *Table, key []byte, r op.Record, prepared bool) bool
	// afterPut and beforeRemove are called when an operation stores or deletes a key of the kind.
	afterPut     func(t *Table, key, value []byte)
	beforeRemove func(t *Table, key []byte)
	// neededByFinish reports whether the effects of a prepared transaction may refer to the record. It then outlives its deadline.
	neededByFinish func(r lru.Ref) bool
	follower       *follower
}

// follower is for a kind whose records end with a change of another key. It is called only while there are such records.
type follower struct {
	beforeCreate func(t *Table, key []byte)
	afterWrite   func(t *Table, key []byte) // after an operation has stored, amended or deleted the key
	// companion returns the key of the record that must go with old, or nil.
	companion func(t *Table, why cause, old lru.Ref) []byte
}

// Traits are the flags of a kind.
type Traits uint16

const (
	// Staged records wait for the rest of their write. They have a share of memory of their own, and evict nothing.
	Staged Traits = 1 << iota
	// OfGroup records belong to no slot. They need no room, and stay after a split or a restore.
	OfGroup
	// PassesOn records may be replaced by no larger ones, also in a group that is over its limit.
	PassesOn
	// Lasting records are state that a cache could not load again.
	Lasting
	// Tombstone records stand for pages that are yet to be removed.
	Tombstone

	ofClients // the feed and the sampler get the changes of these keys
	inDumps   // a change counts for the intervals of "save"
	resizable // see onlyResized
	hasPages  // the value may be the root of a tree
	free      // the bytes count for no limit
)

// Has reports whether some traits are among them.
func (all Traits) Has(some Traits) bool { return all&some != 0 }

func (k *kind) has(some Traits) bool { return k.traits.Has(some) }

// TraitsOf returns the traits of a key's kind.
func TraitsOf(key []byte) Traits { return kinds[op.KindOf(key)].traits }

// TraitsOfItem returns the traits of a record's kind.
func TraitsOfItem(it *lru.Item) Traits { return kinds[it.Kind].traits }

// kindOf goes through a field, since the functions in kinds cannot refer to the variable.
func (t *Table) kindOf(key []byte) *kind { return &t.kinds[op.KindOf(key)] }

// index calls the index of a record's kind.
func index(t *Table, slot uint16, key []byte, it *lru.Item, sign int64) {
	kind := &t.kinds[it.Kind]
	if kind.index != nil {
		kind.index(t, lru.Ref{Slot: slot, Key: key, Item: *it}, sign)
	}
	if kind.follower != nil {
		t.followers += sign
	}
}

func (all *kindTable) withFollowers() (kinds []op.RecordKind) {
	for i := range all {
		if all[i].follower != nil {
			kinds = append(kinds, op.RecordKind(i))
		}
	}
	return kinds
}

// followers yields those of the kinds that have records.
func followers(t *Table) iter.Seq[*follower] {
	return func(yield func(*follower) bool) {
		for i := 0; t.followers > 0 && i < len(t.followerKinds); i++ {
			kind := t.followerKinds[i]
			if t.census.records[kind] > 0 && !yield(t.kinds[kind].follower) {
				return
			}
		}
	}
}

func beforeCreate(t *Table, key []byte) {
	for f := range followers(t) {
		if f.beforeCreate != nil {
			f.beforeCreate(t, key)
		}
	}
}

// afterWrite must come after the change of the key, because a removal may move other values.
func afterWrite(t *Table, key []byte) {
	for f := range followers(t) {
		if f.afterWrite != nil {
			f.afterWrite(t, key)
		}
	}
}

func companionOf(t *Table, why cause, old *lru.Ref) (key []byte) {
	for f := range followers(t) {
		if f.companion != nil && key == nil {
			key = f.companion(t, why, *old)
		}
	}
	return key
}

func wakeReaders(t *Table, key []byte, hash uint64, _, _ []byte) { t.feed.Waits.Changed(key, hash) }
func wakeConsumers(t *Table, key []byte, _ uint64, _, _ []byte)  { t.feed.Waits.Emitted(key) }
func wakeNextHolder(t *Table, _ []byte, hash uint64, old, next []byte) {
	t.feed.Waits.Passed(hash, old, next)
}
