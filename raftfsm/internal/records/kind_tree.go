package records

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/fieldindex"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/lru"
)

// A large collection is a root and pages, see docs/decisions/0099-pages.md.
//
// When it goes, a tombstone stays as long as it has pages. Its deadline is long past, so whatever removes
// expired records comes to it, and takes some pages each time: nobody waits for a million elements to be removed.
//
// A tombstone with a later deadline is a draft, see [op.DraftString].

// FieldsMayExpire reports whether a record is a hash with deadlines of fields.
func FieldsMayExpire(it *lru.Item) bool {
	return it.Kind == uint8(op.TreeKind) && op.FieldsMayExpire(it.Value)
}

func indexFields(t *Table, root lru.Ref, sign int64) {
	switch {
	case !op.FieldsMayExpire(root.Value):
	case sign < 0:
		t.fieldIndex.Remove(root.Slot)
	default:
		if t.fieldIndex == nil {
			t.fieldIndex = fieldindex.New(op.Slots)
		}
		t.fieldIndex.Add(root.Slot, root.Key)
	}
}

func endsWithLastField(r *lru.Ref) bool {
	hash := Record(r.Item)
	return hash.EndsWithFields() && hash.OwnDeadline() != hash.Deadline
}

// sameTree reports whether two roots have the same pages, or none.
func sameTree(a, b []byte) bool {
	idOfA, pagedA := op.PagedID(a)
	idOfB, pagedB := op.PagedID(b)
	return idOfA == idOfB && pagedA == pagedB
}

func announcePage(t *Table, key []byte, _ uint64, old, _ []byte) { t.observers.NotePage(key, old) }

// ReplacePage is Put for a protected page without a deadline. It leaves out what cannot concern a page.
func ReplacePage(t *Table, old *lru.Ref, page []byte) {
	t.change(stored, old, lru.Item{Value: page, Kind: old.Kind, Protected: true})
}

// SkipRoot does for a change in a batch what the gate would show of it. The last change of the batch passes the gate, and wakes all waiters.
func SkipRoot(t *Table, slot uint16, key []byte, deadline int64) {
	version := t.nextVersion(slot)
	if op.KindOf(key) == op.ValueKind {
		deadline = timeshift.Add(deadline, t.clock.stored.WallOffset)
		t.feed.Add(&op.Event{Why: op.WhySet, Key: key, Version: version, Deadline: deadline, Large: true})
	}
}

// leavePages stores the tombstone of a collection that has pages. It is nil if there are none.
func leavePages(t *Table, slot uint16, tombstone []byte) {
	if tombstone != nil {
		t.Expiry().SetTombstone(slot, op.GhostKey(slot, tombstone), tombstone)
	}
}

func isDraft(tombstone lru.Ref) bool {
	_, draft := op.DraftBytes(Record(tombstone.Item))
	return draft
}

func countDraft(t *Table, tombstone lru.Ref, sign int64) {
	pages, _ := op.DraftBytes(Record(tombstone.Item))
	t.census.drafts += sign * pages
}
