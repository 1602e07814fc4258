package sharedlog

import (
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/gather"
	"github.com/ringraft/ringraft/internal/sys/heaplimit"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// View is the log of one replica: a raft.LogStore and raft.MonotonicLogStore. If a write returns an
// error, it is not done. After a crash its entries may still be there, at the end of the log.
type View struct {
	log *Log
	id  ID

	writing sync.Mutex // held by the one write under way; guards staged
	staged  []place    // where that write's entries stand, counted from the beginning of the flush
	done    chan error // gets its outcome; holds one

	mu      sync.RWMutex
	created bool
	index   index
}

func newView(l *Log, id ID) *View { return &View{log: l, id: id, done: make(chan error, 1)} }

// IsMonotonic tells Raft that the log accepts no gaps.
func (v *View) IsMonotonic() bool { return true }

// FirstIndex returns the first index, 0 if the view is empty.
func (v *View) FirstIndex() (uint64, error) {
	first, _ := v.bounds()
	return first, nil
}

// LastIndex returns the last index, 0 if the view is empty.
func (v *View) LastIndex() (uint64, error) {
	_, last := v.bounds()
	return last, nil
}

func (v *View) bounds() (first, last uint64) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.index.bounds()
}

func (v *View) exists() bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.created
}

func (v *View) at(i uint64) (place, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.index.at(i)
}

// EntryBytes returns the size of an entry on disk without reading it, or 0 if the view does not have it.
func (v *View) EntryBytes(i uint64) int64 {
	p, _ := v.at(i)
	return int64(p.size)
}

// GetLog reads an entry. It returns raft.ErrLogNotFound if the view does not have it, and
// ErrCorrupt if it is not what was stored.
func (v *View) GetLog(i uint64, entry *raft.Log) error {
	p, ok := v.at(i)
	for flushed := false; ok; {
		_, rec, err := v.read(p, i)
		if err == nil {
			*entry = rec.entry
			return nil
		}
		was := p
		if p, ok = v.at(i); !ok || p != was { // the entry was moved, and its segment is gone
			continue
		}
		if flushed || !v.log.wasInMemory.Load() {
			return fmt.Errorf("log entry %d of replica %s: %w", i, v.id, err)
		}
		if err := v.log.flush(); err != nil { // it may not have been written yet
			return err
		}
		flushed = true
	}
	return raft.ErrLogNotFound
}

// read returns the record at a place, as it is and decoded.
func (v *View) read(p place, i uint64) ([]byte, record, error) {
	seg := v.log.chain.get(p.segment)
	if seg == nil {
		return nil, record{}, fmt.Errorf("%w: %s is not there", ErrCorrupt, segmentName(p.segment))
	}
	heaplimit.MakeRoom(2 * int(p.size)) // for the entry, and for its record
	raw := make([]byte, p.size)
	if _, err := seg.file.ReadAt(raw, int64(p.off)); err != nil {
		return nil, record{}, fmt.Errorf("read %s: %w", segmentName(p.segment), err)
	}
	rec, err := openRecord(raw, p.segment, int64(p.off))
	if err != nil || rec.id != v.id || rec.entry.Index != i {
		return nil, record{}, fmt.Errorf("%w: %s at %d", ErrCorrupt, segmentName(p.segment), p.off)
	}
	return raw, rec, nil
}

// StoreLog is StoreLogs for one entry.
func (v *View) StoreLog(entry *raft.Log) error { return v.StoreLogs([]*raft.Log{entry}) }

// StoreLogs returns once the entries have the log's [Durability]. They must follow the last entry. In an empty view
// they may start anywhere. Either all are stored, or none: they go to disk in one flush.
func (v *View) StoreLogs(entries []*raft.Log) error {
	v.writing.Lock()
	defer v.writing.Unlock()
	if err := v.check(entries); err != nil || len(entries) == 0 {
		return err
	}
	return v.write(operation{view: v, kind: kindEntry, first: entries[0].Index}, func(b *gather.Buffer) { v.encode(b, entries) })
}

// encode allocates at most once. A buffer that grew with each entry would allocate five times as much.
func (v *View) encode(b *gather.Buffer, entries []*raft.Log) {
	b.B = slices.Grow(b.B, copiedBytes(entries))
	for _, e := range entries {
		from := b.Len()
		appendEntry(b, v.id, e)
		v.stage(from, b.Len())
	}
}

func (v *View) check(entries []*raft.Log) error {
	_, last := v.bounds()
	bytes := 0
	for _, e := range entries {
		if e.Index == 0 || last != 0 && e.Index != last+1 {
			return fmt.Errorf("store log entry %d after %d", e.Index, last)
		}
		last = e.Index
		bytes += recordSize(e)
	}
	if bytes > maxBatch {
		return fmt.Errorf("store log entries up to %d: %d bytes are too many", last, bytes)
	}
	return nil
}

func (v *View) stage(from, to int) {
	v.staged = append(v.staged, place{off: uint32(from), size: uint32(to - from)})
}

// DeleteRange removes entries at the beginning, at the end, or all.
func (v *View) DeleteRange(min, max uint64) error {
	v.writing.Lock()
	defer v.writing.Unlock()
	first, last := v.bounds()
	switch {
	case first == 0 || min > max || max < first || min > last:
		return nil
	case min <= first && max >= last:
		first, last = 0, 0
	case min <= first:
		first = max + 1
	case max >= last:
		last = min - 1
	default:
		return fmt.Errorf("delete log entries %d to %d out of %d to %d", min, max, first, last)
	}
	op := operation{view: v, kind: kindBounds, first: first, last: last}
	return v.write(op, encodeRecord(kindBounds, v.id, first, last))
}

// write submits an operation of the view, under writing.
func (v *View) write(op operation, encode func(*gather.Buffer)) error {
	op.done, v.staged = v.done, reuse.Empty(v.staged)
	if op.kind != kindBounds && !v.exists() { // kindBounds may create it
		return errClosed
	}
	return v.log.submit(op, encode)
}

// apply shows what an operation has put on disk, in a flush that starts at base of a segment. The
// writer calls it while the view's write is under way.
func (v *View) apply(op operation, segment uint32, base int64) {
	for i := range v.staged {
		v.staged[i].segment = segment
		v.staged[i].off += uint32(base)
	}
	v.log.chain.need(v.staged)
	v.log.chain.release(v.change(op))
}

// change returns the places that are not needed any more.
func (v *View) change(op operation) (dropped []place) {
	v.mu.Lock()
	defer v.mu.Unlock()
	switch op.kind {
	case kindEntry:
		v.index.append(op.first, v.staged...)
	case kindMoved:
		dropped = v.index.move(op.first, v.staged)
	case kindBounds:
		v.created = true
		dropped = v.index.keep(op.first, op.last)
	case kindDrop:
		v.created = false
		dropped = v.index.keep(0, 0)
	}
	return dropped
}
