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

// trimmer says when a run forgets next.
type trimmer struct {
	tx           *Tx
	newPageBytes int // that were read since it last forgot pages
	forgotPages  bool
	atEntries    int // under a prefix lock, it forgets keys at so many entries
	atHeld       int // or at so many held bytes
}

// Trim frees memory. It may be called between two commands, or between the keys or parts of one.
func (t *Tx) Trim() { t.trimmer.trim() }

func (m *trimmer) trim() {
	t := m.tx
	t.values.trim()
	if m.newPageBytes > keptRemotePageBytes || m.newPageBytes > keptPageBytes && len(t.source.missed) == 0 {
		m.newPageBytes = 0
		m.forgotPages = true
		for _, e := range t.entries {
			e.forgetPages()
		}
	}
	if t.source.lock != nil && (len(t.entries) >= m.atEntries || t.memory.heldBytes() >= m.atHeld) {
		m.forgetKeys()
	}
}

func (m *trimmer) notePage(page []byte) { m.newPageBytes += len(page) }

// TrimPages frees the pages that were read of the collection at key, if they are many. It is for a command that passes over them once.
func (c *Collections) TrimPages(key []byte) {
	const keptPages = 64
	if e := c.tx.byKey[string(key)]; e != nil && len(e.storedPages) > keptPages {
		e.forgetPages()
	}
}

// forgetPages keeps the stored versions of changed pages, because the commit has only the differences.
func (e *entry) forgetPages() {
	if !e.stored.Tree {
		return
	}
	for number, stored := range e.storedPages {
		if e.pages[number].bytes == nil {
			delete(e.storedPages, number)
			e.tx.memory.release(len(stored))
		}
	}
}

// forgetKeys keeps live keys as long as it can. Otherwise a second read could miss one that has expired.
func (m *trimmer) forgetKeys() {
	t := m.tx
	m.forgetEntries(func(e *entry) bool { return !e.present })
	if t.loader.keyCount() > op.MaxTxnKeys || t.memory.isHalfFull() {
		m.forgetEntries(func(e *entry) bool { return !e.Tree || !e.HasPages() })
	}
	if t.loader.keyCount() > op.MaxTxnKeys {
		t.fail(errTooManyKeys())
	}
	m.atEntries = len(t.entries) + max(trimKeys, len(t.entries)/8)
	m.atHeld = t.memory.heldBytes() + trimBytes
}

func (m *trimmer) forgetEntries(unneeded func(*entry) bool) {
	t := m.tx
	t.entries = slices.DeleteFunc(t.entries, func(e *entry) bool {
		if !e.isDisposable() || !unneeded(e) {
			return false
		}
		e.forgetPages()
		t.memory.release(entryCost + len(e.key) + int(e.copiedBytes))
		t.loader.forget(e)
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
