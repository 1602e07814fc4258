package op

import (
	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op/fieldindex"
)

// Group is the state that applies a group's log. Operations that need it are no part of a transaction, so no rehearsal runs them.
type Group interface {
	State
	Quotas

	// RoomForPieces returns an error unless so many more logical bytes of drafts and staged operations fit.
	RoomForPieces(bytes int64) *Error
	// HasSpareRation reports whether the nodes' own records would take at most half of their [Ration] with so many more bytes.
	HasSpareRation(bytes int64) bool
	// SetOverdraft lets the following changes exceed the limits.
	SetOverdraft(Overdraft) (before Overdraft)
	// SpareSessions lets the rest of the command count no sessions towards the limit, as far as they have room of their own.
	SpareSessions()

	// OpenSession opens a session that ends after ttl ms without use. For its owner see the operation.
	OpenSession(ttl int64, owner uint64) (id uint64, err *Error)
	// CloseSession ends a session, with the answers kept for it, and reports whether it had not ended before.
	CloseSession(id uint64) (existed bool)
	// Decode returns an encoded operation of any subject.
	Decode(b []byte) (Op, error)
	// ApplyStaged applies o as a command of the entry, unless its slots have moved or its keys are locked.
	ApplyStaged(o Write) Result
	// NameChange sets the names of the keyspace events for the next change of key, or none. namesKey is the key of their event.
	NameChange(namesKey, key, names []byte)

	// HasPrefixLocks is false if the group has no txnop.LockPrefixes.
	HasPrefixLocks() bool
	// PrefixLockOn returns a key of o that is under the prefix lock of somebody else, or nil.
	PrefixLockOn(o Write) []byte
	// PrefixConflicts reports whether another lock overlaps some prefixes, and whether a prepared transaction has a key under them.
	PrefixConflicts(own []byte, prefixes [][]byte) (overlaps, prepared bool)
	// HasDictionary is true of the zero id, too.
	HasDictionary(id compressed.ID) bool

	// These apply the operations of their names.

	Flush(o Flush) (complete bool)
	NoteFlush(o NoteFlush)
	OutdateLoads(o OutdateLoads)
}

// PageStore is a [Group] with faster ways to the pages of collections. They give the same results as Lookup and Store.
type PageStore interface {
	State
	PageReader
	// ReadRoot is Lookup, but the value may be a copy in buffer, which it grows as needed.
	ReadRoot(slot uint16, key []byte, buffer *[]byte) (rec Record, found bool)
	// StorePage is Store of a protected record, for which there is room. It copies the value.
	StorePage(slot uint16, key, page []byte)
	// AppendPages is ReadPage for several keys, whose cache misses overlap.
	AppendPages(pages [][]byte, slot uint16, keys [][]byte) [][]byte
	// WarmPages prepares calls of StorePage, in the order of the keys.
	WarmPages(slot uint16, keys [][]byte)
	// SkipRoot stands for the Store of a root that a later one replaces at once. It takes the next version, and adds the event to the feed.
	SkipRoot(slot uint16, key []byte, deadline int64)
}

// PageReader is the part that a [PageStore] and a [GroupView] share.
type PageReader interface {
	// ReadPage returns the value at the key of a page, or nil. It is valid until the next change.
	ReadPage(slot uint16, key []byte) []byte
}

// GroupView is the view that a replica gives to reads.
type GroupView interface {
	View
	PageReader
	Reserver
	// EmptySlots returns a function that reports slots without any record for a scan, or nil.
	EmptySlots(o *Scan) func(slot uint16) bool
	// MeasureRule answers the operation.
	MeasureRule(o MeasureRule) Result
	// Occupancy returns the bytes that count towards the limit, and whether some belong to keys that are gone.
	Occupancy() (bytes int64, shrinking bool)
	// FieldIndex returns nil if the replica has never had a hash with expiring fields. After it has loaded a snapshot, it returns another index.
	FieldIndex() *fieldindex.Index
}

// Reserver is a reader that counts its memory: a [GroupView], or the [Replier] behind it.
type Reserver = collection.Reserver
