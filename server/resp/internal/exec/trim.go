package exec

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
)

// A long run forgets what it can read again: values (values.go), the pages of collections, and under a prefix lock also keys.

const (
	// keptPageBytes is how many bytes of pages a run reads before it forgets them. It keeps more of those from other nodes.
	keptPageBytes       = 16 << 20
	keptRemotePageBytes = maxHeld / 2
	// A run looks for keys to forget after so many new ones, or after so many bytes.
	trimKeys  = 1024
	trimBytes = 16 << 20
)

// trimming says when a run forgets next.
type trimming struct {
	newPageBytes int
	forgotPages  bool
	atEntries    int
	atHeld       int

	loaded      []*entry // whose values may be forgotten, the newest last
	loadedBytes int
}

// Trim frees memory. It may be called between two commands, or between the keys or parts of one.
func (t *Tx) Trim() {
	t.forgetValues()
	pages := t.trimming.newPageBytes
	if pages > keptRemotePageBytes || pages > keptPageBytes && len(t.source.missed) == 0 {
		t.trimming.newPageBytes = 0
		t.trimming.forgotPages = true
		for _, e := range t.entries {
			t.forgetPages(e)
		}
	}
	if t.source.lock != nil && (len(t.entries) >= t.trimming.atEntries || t.held >= t.trimming.atHeld) {
		t.forgetKeys()
	}
}

// TrimPages frees the pages that were read of the collection at key, if they are many. It is for a command that passes over them once.
func (t *Tx) TrimPages(key []byte) {
	const keptPages = 64
	if e := t.byKey[string(key)]; e != nil && len(e.storedPages) > keptPages {
		t.forgetPages(e)
	}
}

// forgetPages keeps the stored versions of changed pages, because the commit has only the differences.
func (t *Tx) forgetPages(e *entry) {
	if !e.stored.Tree {
		return
	}
	for number, stored := range e.storedPages {
		if e.pages[number].bytes == nil {
			delete(e.storedPages, number)
			t.held -= len(stored)
		}
	}
}

// forgetKeys keeps live keys as long as it can. Otherwise a second read could miss one that has expired.
func (t *Tx) forgetKeys() {
	t.forgetEntries(func(e *entry) bool { return !e.present })
	if t.keys > op.MaxTxnKeys || t.held-t.allowance-t.unlimited > maxHeld/2 {
		t.forgetEntries(func(e *entry) bool { return !e.Tree || !e.HasPages() })
	}
	if t.keys > op.MaxTxnKeys {
		t.fail(errTooManyKeys())
	}
	t.trimming.atEntries = len(t.entries) + max(trimKeys, len(t.entries)/8)
	t.trimming.atHeld = t.held + trimBytes
}

func (t *Tx) forgetEntries(unneeded func(*entry) bool) {
	t.entries = slices.DeleteFunc(t.entries, func(e *entry) bool {
		if !e.isDisposable() || !unneeded(e) {
			return false
		}
		t.forgetPages(e)
		t.held -= entryCost + len(e.key) + int(e.copiedBytes)
		t.keys--
		t.recycle(e)
		return true
	})
}

// isDisposable reports whether the entry has only what the stored record and the listed keys would tell again.
func (e *entry) isDisposable() bool {
	return e.read && e.epoch == 0 && e.slotVersion == 0 && op.KindOf(e.key) == op.ValueKind
}

func errTooManyKeys() *op.Error {
	return op.Invalid("transaction", "has too many keys: the limit is %d", op.MaxTxnKeys)
}
