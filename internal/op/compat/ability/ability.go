package ability

import (
	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op/compat"
)

// Reader is what any operation may ask.
type Reader[Hash, GroupClock, Workspace any] interface {
	// Switches returns the switches that operations obey. Reads outside the log always have Corrected and LikeRedis.
	Switches() compat.Switches
	// SlotHash returns the cluster's hash.
	SlotHash() Hash
	// Clock relates the state's time to wall time and log time.
	Clock() GroupClock
	// Workspace returns the memory that commands on collections share. With nil, each command allocates its own.
	Workspace() *Workspace
	// PageBytes returns the logical bytes of a collection's pages, or 0 if op.Stat does not count them here.
	PageBytes(slot uint16, id uint64) int64
	// HasLease reports whether a key has a load lease, which may have expired. Only a group has any, see op.ClaimLoads.
	HasLease(key []byte) bool
}

// Writer is what a write may ask to find out how much room it needs.
type Writer interface {
	// EvictsAllKeys reports whether key has an allkeys policy. It is false without the switch SafeEviction.
	EvictsAllKeys(key []byte) bool
	// AcceptsAnyLock reports whether a lock at key is stored even if the share of locks is full. It is false without that switch.
	AcceptsAnyLock(key []byte) bool
	// KeptBytes returns the logical bytes of the record at key and of its pages, or 0 if they can be evicted.
	KeptBytes(key []byte) int64
}

// Group is what only the state of a group can do.
type Group[SetClock, Flush, NoteFlush, Write, Result, Overdraft, Error any] interface {
	GroupOps[SetClock, Flush, NoteFlush, Write, Result]
	Batches
	Drafts[Error]
	Overdrafts[Overdraft]
}

// GroupOps is the part of a [Group] to which operations leave their work.
type GroupOps[SetClock, Flush, NoteFlush, Write, Result any] interface {
	// SetClock reports whether the group has the LogOffset of o now.
	SetClock(o SetClock) bool
	// Flush reports whether it has removed all keys that o asks for.
	Flush(o Flush) (complete bool)
	// NoteFlush remembers o for the archive.
	NoteFlush(o NoteFlush)
	// ApplyStaged applies o as a command of the entry, unless its slots have moved or its keys are locked.
	ApplyStaged(o Write) Result
	// SpareSessions lets the rest of the command count no sessions towards the limit, as far as they have room of their own.
	SpareSessions()
	// EvictDownTo evicts a bounded number of records. It is done if at most so many logical bytes are left, or nothing can be evicted.
	// With an owner, it takes only other keys under the rule of that key.
	EvictDownTo(keep int64, spareLong bool, owner []byte) (done bool)
	// HasPrefixLocks is false if the group has no op.LockPrefixes.
	HasPrefixLocks() bool
	// PrefixLockOn returns a key of o that is under the prefix lock of somebody else, or nil.
	PrefixLockOn(o Write) []byte
	// PrefixConflicts reports whether another lock overlaps some prefixes, and whether a prepared transaction has a key under them.
	PrefixConflicts(own []byte, prefixes [][]byte) (overlaps, prepared bool)
	// HasDictionary is true of the zero id, too.
	HasDictionary(id compressed.ID) bool
	// StoreDictionary and RetireDictionary are for the operations of these names. The first reports false if there is no room.
	StoreDictionary(d *compressed.Dictionary) (stored bool)
	RetireDictionary(id compressed.ID)
}

// Heads is what a state or view has that tells of a record without its value.
type Heads[Record any] interface {
	// Peek returns the head of a record. It copies and decodes nothing: Value is as it is stored, and valid until the next change.
	Peek(key []byte) (Record, bool)
	// Load returns a head with its plain value, which is valid as long as that of a Lookup. It is the only call that copies or decodes.
	Load(head Record) Record
}

// Reserver is what a view has whose reader counts its memory, and the op.Replier of such a reader.
type Reserver interface {
	// Reserve reports whether the reader has memory for an answer of so many bytes in all. It does not block. A read asks again when its
	// answer grows. After false, it loads nothing more and fails. Its last call has the size for which the reader must wait.
	Reserve(bytes int) bool
}

// Batches is the part of a [Group] that stores several commands on one collection together.
type Batches interface {
	// AppendPages is ReadPage for several keys, whose cache misses overlap.
	AppendPages(pages [][]byte, slot uint16, keys [][]byte) [][]byte
	// WarmPages prepares calls of StorePage, in the order of the keys.
	WarmPages(slot uint16, keys [][]byte)
	// SkipRoot stands for the Store of a root that a later one replaces at once. It takes the next version, and adds the event to the feed.
	SkipRoot(slot uint16, key []byte, deadline int64)
}

// Drafts is the part of a [Group] that bounds unfinished writes.
type Drafts[Error any] interface {
	// RoomForPieces returns an error unless so many more logical bytes of drafts and staged operations fit.
	RoomForPieces(bytes int64) *Error
}

// Overdrafts is the part of a [Group] that lets a write exceed the limits.
type Overdrafts[Overdraft any] interface {
	// SetOverdraft applies to the following changes.
	SetOverdraft(Overdraft) (before Overdraft)
}

// GroupView is what only the view of a group can tell.
type GroupView[MeasureRule, Result any] interface {
	Usage[MeasureRule, Result]
	Costs
	Versions
}

// Usage is the part of a [GroupView] that measures memory.
type Usage[MeasureRule, Result any] interface {
	// MeasureRule answers o.
	MeasureRule(o MeasureRule) Result
	// Occupancy returns the bytes that count towards the limit, and whether some belong to keys that are gone.
	Occupancy() (bytes int64, shrinking bool)
}

// Costs is a part of a [GroupView], and of each op.State.
type Costs interface {
	Cost(key, value int) int64
}

// Versions is a part of a [GroupView], and of each op.State.
type Versions interface {
	LastVersion(slot uint16) uint64
}
