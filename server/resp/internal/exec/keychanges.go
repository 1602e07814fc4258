package exec

import "github.com/ringraft/ringraft/internal/op"

// Commands on all keys read the committed state. This file tells them how the running unit has changed the set of keys.

// Written returns what the transaction has left at a key. The value of a string may be missing. It reads nothing.
func (t *Tx) Written(key []byte) (rec op.Record, present, written bool) {
	e := t.byKey[string(key)]
	if e == nil || !e.written {
		return op.Record{}, false, t.locking.isListed(key)
	}
	return e.Record, e.present, true
}

// KeyChanges returns the keys of clients that the transaction has created and removed. Call [Tx.Alone] first.
func (t *Tx) KeyChanges() (created, removed [][]byte) {
	for _, e := range t.entries {
		if !e.written || op.KindOf(e.key) != op.ValueKind {
			continue
		}
		t.loader.fetchOverwritten(e)
		existed := e.stored.Version != 0
		switch {
		case e.present && !existed:
			created = append(created, e.key)
		case !e.present && existed:
			removed = append(removed, e.key)
		}
	}
	return created, removed
}

// fetchOverwritten leaves a written entry as if it had been read before its write.
func (l *loader) fetchOverwritten(e *entry) {
	written := e.draft
	e.written = false
	l.fetch(e)
	e.draft = written
}

// Abort ends the run with an error, so that none of its writes is committed.
func (t *Tx) Abort(err *op.Error) { t.fail(err) }
