package sharedlog

import (
	"fmt"

	"github.com/ringraft/ringraft/internal/sys/gather"
)

// Durability is what entries survive once they are stored. All else that the log keeps is on disk before a call returns, and so
// are the entries of group 0.
type Durability int64

// The kinds of durability.
const (
	OnDisk   Durability = iota // power cuts
	InSystem                   // the end of the process
	InMemory                   // nothing
)

// SetDurability changes what entries survive that are stored from now on. OnDisk holds for all earlier ones, too.
func (l *Log) SetDurability(d Durability) error {
	if d == InMemory {
		l.wasInMemory.Store(true)
	}
	l.durability.Store(int64(d))
	if d != OnDisk {
		return nil
	}
	return l.flush()
}

// kindFlush is the kind of an operation without a record. It waits for those before it.
const kindFlush recordKind = 0

// flush returns once all that was stored before is on disk.
func (l *Log) flush() error {
	return l.submit(operation{kind: kindFlush, done: make(chan error, 1)}, func(*gather.Buffer) {})
}

// durabilityOf returns what a batch must survive.
func (l *Log) durabilityOf(b *batch) Durability {
	if b.strict {
		return OnDisk
	}
	return Durability(l.durability.Load())
}

// sync puts a segment on disk. If that fails, entries may be gone that were stored. Then nobody gets to store more, and the
// next opening must know: see [Config].
func (w *writer) sync(seg *segment) error {
	err := seg.file.sync()
	if err == nil {
		seg.lax = false
		return nil
	}
	err = fmt.Errorf("sync %s: %w", segmentName(seg.number), err)
	if seg.lax {
		w.lose(err)
	}
	return err
}

// close puts on disk what is not there yet.
func (w *writer) close() error {
	if last := w.log.chain.last(); w.lost == nil && last != nil && last.lax {
		return w.sync(last)
	}
	return w.lost
}

// lose ends the log for writers: it has lost what it had stored.
func (w *writer) lose(err error) {
	w.lost = fmt.Errorf("stored log entries may be lost: %w", err)
	w.log.onLoss()
}
