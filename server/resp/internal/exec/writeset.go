package exec

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// WriteSet knows what a transaction has changed, and takes changes back. The new values are in the drafts of the entries.
type WriteSet struct {
	count    int     // of changes, listed keys, messages and receipts; a rollback does not lower it
	attached []op.Op // deliveries, which the commit stores beside the entries
	// leastOverdraft is that of all changes. See overdraft.go.
	leastOverdraft op.Overdraft

	// Of the running unit.
	written   []*entry // may have a key twice
	undo      []undo   // the oldest first
	epoch     int      // grows with each savepoint, rollback and unit; 0 only before the first unit
	overdraft op.Overdraft
}

// undo takes back a change of an entry, or else of a page.
type undo struct {
	entry *entry
	draft *draft // nil if the key was not written before

	pages  map[uint64]page // not those of the entry: its collection may have been replaced since
	number uint64
	page   page
}

// Count returns a number that grows with each change.
func (w *WriteSet) Count() int { return w.count }

// Keys returns the keys that the running unit has written. It may have a key twice.
func (w *WriteSet) Keys() (keys [][]byte) {
	for _, e := range w.written {
		if e.written {
			keys = append(keys, e.key)
		}
	}
	return keys
}

// Collections returns the keys of the collections that the running unit has written, and that still exist.
func (w *WriteSet) Collections() (keys [][]byte) {
	listed := map[*entry]bool{}
	for _, e := range w.written {
		if e.written && e.present && e.Tree && !listed[e] {
			listed[e] = true
			keys = append(keys, e.key)
		}
	}
	return keys
}

// change is called before each change of a draft.
func (w *WriteSet) change(e *entry) {
	w.save(e)
	e.written = true
	w.count++
	w.leastOverdraft = min(w.leastOverdraft, w.overdraft)
}

// countOther counts a write that changes no draft.
func (w *WriteSet) countOther() { w.count++ }

func (w *WriteSet) attach(o op.Op)          { w.attached = append(w.attached, o) }
func (w *WriteSet) attachments() []op.Op    { return w.attached }
func (w *WriteSet) entriesOfUnit() []*entry { return w.written }

// save keeps a draft for a rollback, once per savepoint.
func (w *WriteSet) save(e *entry) {
	if e.epoch == w.epoch {
		return
	}
	u := undo{entry: e}
	if e.written || e.events != nil {
		u.draft = new(e.draft)
	}
	e.epoch = w.epoch
	w.undo = append(w.undo, u)
	w.written = append(w.written, e)
}

// owns reports whether no savepoint shares a page or chunk.
func (w *WriteSet) owns(p page) bool { return p.epoch == w.epoch }

// newPage returns a page that no savepoint shares.
func (w *WriteSet) newPage(bytes []byte) page { return page{bytes, w.epoch} }

// setPage replaces a page or chunk, and keeps the old one for a rollback.
func (w *WriteSet) setPage(pages map[uint64]page, number uint64, bytes []byte) (old page) {
	old = pages[number]
	if !w.owns(old) {
		w.undo = append(w.undo, undo{pages: pages, number: number, page: old})
	}
	pages[number] = w.newPage(bytes)
	return old
}

// writePosition is the part of a [Savepoint] for the write set.
type writePosition struct{ undo, attached int }

func (w *WriteSet) savepoint() writePosition {
	w.epoch++
	return writePosition{len(w.undo), len(w.attached)}
}

func (w *WriteSet) rollback(to writePosition) {
	for _, u := range slices.Backward(w.undo[to.undo:]) {
		if u.entry != nil {
			u.entry.assembled.bytes = nil
		}
		switch {
		case u.draft != nil:
			u.entry.draft = *u.draft
		case u.entry != nil:
			u.entry.reset()
		case u.page.epoch == 0:
			delete(u.pages, u.number)
		default:
			u.pages[u.number] = u.page
		}
	}
	w.undo = w.undo[:to.undo]
	w.attached = w.attached[:to.attached]
	w.epoch++
}

// beginUnit ends the savepoints of the unit before.
func (w *WriteSet) beginUnit() {
	clear(w.undo)
	w.undo = reuse.Empty(w.undo)
	w.written = reuse.Empty(w.written)
	w.overdraft = op.NoOverdraft
	w.epoch++
}

// forgetEntries drops all pointers to entries. The overdraft of the commit depends on them, so it takes that.
func (w *WriteSet) forgetEntries(ofCommit op.Overdraft) {
	w.leastOverdraft = ofCommit
	w.undo = nil
	w.written = nil
}
