package sharedlog

import (
	"cmp"
	"context"
	"fmt"
	"runtime"

	"github.com/ringraft/ringraft/internal/sys/gather"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// Reading the segments and checking their sums takes most of a replay. So several segments are read at a time, and take turns to apply
// their records.
const (
	mostReaders = 4
	// mostReadAhead is how many records a reader keeps, without their data, before it waits for its turn.
	mostReadAhead = 8192
)

// replay builds chain and views from the segments that are in use. It fails unless
// they are whole. If ctx ends, it stops after the segments that it has begun.
func (l *Log) replay(ctx context.Context, used []*found, torn bool) error {
	r := replay{log: l, torn: torn}
	for _, f := range used {
		r.most += uint64(f.size) / recordHead
	}
	if err := r.readAll(ctx, used); err != nil {
		return err
	}
	l.writer.flush = r.flush
	return r.checkComplete()
}

type replay struct {
	log   *Log
	torn  bool   // see [Config]
	most  uint64 // entries that the files can hold
	reach        // of the newest segment
}

// readAll returns the first error in the order of the log, after all readers have ended.
func (r *replay) readAll(ctx context.Context, used []*found) error {
	buffers := make(chan []byte, min(runtime.GOMAXPROCS(0), mostReaders))
	for range cap(buffers) {
		buffers <- nil
	}
	var last *segmentReader
	for i, f := range used {
		f.buf = <-buffers
		if ctx.Err() != nil {
			return cmp.Or(last.wait(), context.Cause(ctx))
		}
		reader := &segmentReader{replay: r, segment: f, previous: last, done: make(chan struct{})}
		if i+1 < len(used) {
			reader.next = used[i+1].header
		}
		go reader.run(buffers)
		last = reader
	}
	return last.wait()
}

// segmentReader replays one segment. It changes the log only after the previous reader has ended.
type segmentReader struct {
	replay   *replay
	segment  *found
	next     segmentHeader  // zero for the newest segment
	previous *segmentReader // nil for the oldest one
	pending  []placed

	done chan struct{}
	err  error // of this segment or an earlier one
}

func (s *segmentReader) run(buffers chan<- []byte) {
	defer close(s.done)
	s.err = s.read()
	buffers <- s.segment.buf
	s.segment.buf = nil
	s.pending = nil
}

// wait returns when the reader and all earlier ones have ended. s may be nil.
func (s *segmentReader) wait() error {
	if s == nil {
		return nil
	}
	<-s.done
	return s.err
}

func (s *segmentReader) read() error {
	f := s.segment
	terms := recoveredTerms{}
	var applyErr error
	at, scanErr := f.scan(int64(s.next.prevEnd), func(p placed) error {
		terms.note(p)
		p.entry.Data = nil
		p.entry.Extensions = nil
		s.pending = append(s.pending, p)
		if len(s.pending) == mostReadAhead {
			applyErr = s.applyPending()
		}
		return applyErr
	})
	if applyErr == nil {
		applyErr = s.applyPending()
	}
	if err := cmp.Or(applyErr, scanErr); err != nil {
		return err
	}
	if s.next.number != 0 && (at.end != int64(s.next.prevEnd) || at.flush+1 != s.next.flush) {
		return fmt.Errorf("%w: %s at %d", ErrCorrupt, segmentName(f.number), at.end)
	}
	s.replay.log.chain.add(&segment{number: f.number, size: f.size, file: f.file, end: at.end, recovered: terms})
	s.replay.reach = at
	f.file = nil
	return nil
}

// applyPending waits for the reader's turn.
func (s *segmentReader) applyPending() error {
	if err := s.previous.wait(); err != nil {
		return err
	}
	for _, p := range s.pending {
		if err := s.replay.apply(p); err != nil {
			return fmt.Errorf("%w: %s at %d: %w", ErrCorrupt, segmentName(p.segment), p.off, err)
		}
	}
	s.pending = reuse.Empty(s.pending)
	return nil
}

// apply does to the views what a record says.
func (r *replay) apply(p placed) error {
	if p.kind == kindRelease {
		return nil
	}
	v := r.log.view(p.id)
	if !v.created && p.kind != kindBounds {
		return fmt.Errorf("there is no replica %s", p.id)
	}
	first, last := v.index.bounds()
	i := p.entry.Index
	switch p.kind {
	case kindEntry:
		if last != 0 && i != last+1 {
			return fmt.Errorf("entry %d of replica %s follows %d", i, p.id, last)
		}
		v.index.append(i, p.place)
	case kindMoved:
		if first == 0 || i < first || i > last {
			return fmt.Errorf("entry %d of replica %s is moved out of %d to %d", i, p.id, first, last)
		}
		v.index.move(i, []place{p.place})
	case kindBounds:
		return r.bound(v, p.record)
	case kindDrop:
		delete(r.log.views, p.id)
	}
	return nil
}

// bound applies the bounds of a view. At its first mention, entries in front of the
// first segment count as there: they must have been moved behind it.
func (r *replay) bound(v *View, rec record) error {
	first, last := v.index.bounds()
	if v.created && rec.first != 0 && (rec.first < first || rec.last > last) || rec.last-rec.first > r.most {
		return fmt.Errorf("replica %s has entries %d to %d, not %d to %d", v.id, first, last, rec.first, rec.last)
	}
	v.created = true
	v.index.keep(rec.first, rec.last)
	return nil
}

// checkComplete checks that no entry is missing, and counts what is needed.
func (r *replay) checkComplete() error {
	for _, v := range r.log.allViews() {
		for i, p := range v.index.places {
			if p.segment == 0 {
				return fmt.Errorf("%w: entry %d of replica %s is missing", ErrCorrupt, v.index.first+uint64(i), v.id)
			}
		}
		r.log.chain.need(v.index.places)
	}
	return r.secure()
}

// secure makes sure that what was written last is on disk. The process that wrote it
// may have ended before its sync, or the sync may have failed: then the system shows
// what the disk does not have, and takes it for written. So it is written once more.
func (r *replay) secure() error {
	newest := r.log.chain.last()
	if newest == nil {
		return nil
	}
	from := r.last
	if r.torn { // earlier syncs may have failed, too
		from = 0
	}
	b := make([]byte, r.end-from)
	if _, err := newest.file.ReadAt(b, from); err != nil {
		return fmt.Errorf("read %s: %w", segmentName(newest.number), err)
	}
	err := put(newest, from, &gather.Buffer{B: b}, 0)
	if err != nil { // what was stored before may be gone, too, if it did not have to be on disk
		r.log.onLoss()
	}
	return err
}
