package sharedlog

import (
	"fmt"
	"runtime"

	"github.com/ringraft/ringraft/internal/sys/gather"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// writer is the only one who writes segments. It writes what is pending, all at once,
// and syncs; meanwhile the next batch gathers.
type writer struct {
	log  *Log
	wake tasks.Signal

	flush  uint64   // the number of the last flush on disk
	active *segment // where the next flush goes, or nil: into a new one
	spare  batch    // empty
	lost   error    // if stored entries may be gone
}

// run writes until close; what is pending then is written last.
func (w *writer) run() {
	for {
		select {
		case <-w.log.quit:
			w.writePending()
			w.log.syncErr = w.close()
			return
		case <-w.wake:
			runtime.Gosched() // those who run already may join the batch
			w.writePending()
		}
	}
}

func (w *writer) writePending() {
	b := w.log.takePending(w.spare)
	if len(b.ops) > 0 {
		base, err := w.write(&b)
		w.finish(b, base, err)
	}
	w.spare = b.emptied()
}

// finish shows what is on disk, if err is nil, and answers those who wait.
func (w *writer) finish(b batch, base int64, err error) {
	for _, op := range b.ops {
		switch {
		case err != nil || op.kind == kindFlush:
		case op.kind == kindRelease:
			w.log.compactor.freed = w.log.chain.cut(op.segment) // before another header can name them
		default:
			op.view.apply(op, w.active.number, base)
		}
		if op.kind == kindBounds || op.kind == kindDrop {
			w.log.compactor.wake.Send()
		}
		op.done <- err
	}
}

// write puts a batch on disk, in the active segment. Offsets in the batch count from base. After
// an error nobody knows what of it is there, so nothing is written behind it: the next batch goes
// into a new segment. If entries need not survive anything, they are answered first.
func (w *writer) write(b *batch) (base int64, err error) {
	if w.lost != nil {
		return 0, w.lost
	}
	length := b.buf.Len()
	size := aligned(int64(length))
	if w.active == nil || w.active.end+size > w.active.size {
		return w.begin(&b.buf)
	}
	seg, off := w.active, w.active.end
	sealRecords(&b.buf, flushHead, seg.number, off+flushHead)
	flushHeader{uint32(length - flushHead), w.flush + 1}.put(b.buf.B, seg.number, off)
	durability := w.log.durabilityOf(b)
	if durability == InMemory {
		w.finish(*b, off, nil)
		b.ops = reuse.Empty(b.ops)
	}
	pad(&b.buf, filledPage(off, size, seg.size))
	err = writePieces(seg, off, &b.buf, 0)
	switch {
	case err == nil && durability == OnDisk:
		err = w.sync(seg)
	case err == nil:
		seg.lax = true
	case durability == InMemory:
		w.lose(err)
	}
	if err != nil {
		w.active = nil
		return 0, err
	}
	w.flush, seg.end = w.flush+1, off+size
	w.log.spares.pace.noteUsed(seg.end)
	return off, nil
}

// begin puts a batch on disk as the first of a new segment, behind the bounds of all
// views. The segment before is on disk first.
func (w *writer) begin(flush *gather.Buffer) (base int64, err error) {
	w.active = nil
	if last := w.log.chain.last(); last != nil && last.lax {
		if err := w.sync(last); err != nil {
			return 0, err
		}
	}
	bounds := w.bounds()
	records := flush.Len() - flushHead
	size := segmentHead + aligned(int64(flushHead+len(bounds)+records))
	seg, err := w.log.spares.take(size)
	if err != nil {
		return 0, err
	}
	head := w.header(seg).encode()
	head = append(head, make([]byte, flushHead)...)
	flushHeader{uint32(len(bounds) + records), w.flush + 1}.put(head[segmentHead:], seg.number, segmentHead)
	sealRecords(&gather.Buffer{B: bounds}, 0, seg.number, int64(len(head)))
	head = append(head, bounds...)
	sealRecords(flush, flushHead, seg.number, int64(len(head)))
	pad(flush, flushHead+aligned(int64(records)))
	if err = write(seg, 0, head); err == nil {
		err = put(seg, int64(len(head)), flush, flushHead)
	}
	if err != nil {
		w.discard(seg)
		return 0, err
	}
	w.flush, seg.end = w.flush+1, size
	w.log.chain.add(seg)
	w.active = seg
	w.log.compactor.wake.Send()
	return int64(len(head)) - flushHead, nil
}

// discard frees the room of a segment that was never used. If that fails, the next
// opening of the log does it.
func (w *writer) discard(seg *segment) {
	if err := w.log.spares.retire(seg); err != nil {
		w.log.log.Warn("a log segment that could not be written cannot be deleted; check the disk", "err", err)
	}
}

func (w *writer) header(seg *segment) segmentHeader {
	h := segmentHeader{number: seg.number, size: uint32(seg.size), flush: w.flush + 1, oldest: seg.number}
	if last := w.log.chain.last(); last != nil {
		h.prev, h.prevEnd, h.oldest = last.number, uint32(last.end), w.log.chain.oldest()
	}
	return h
}

// bounds encodes the bounds of all views.
func (w *writer) bounds() []byte {
	var b []byte
	for _, v := range w.log.allViews() {
		if v.exists() {
			first, last := v.bounds()
			b = appendRecord(b, kindBounds, v.id, first, last)
		}
	}
	return b
}

// pageBytes is the least that a sync writes. Linux caches a file in folios as large as the writes or reads that filled them, up to
// megabytes. Each sync walks through a whole folio, and counts it as written. So a segment leaves the cache before it is used, and its
// flushes bring it back page by page.
const pageBytes = 4 << 10

// filledPage returns how many bytes to write for a flush of a size. One that ends in an unused page fills that with zeros. Otherwise the
// system would first read the rest of the page.
func filledPage(off, size, segmentSize int64) int64 {
	lastPage := (off + size - 1) / pageBytes * pageBytes
	if lastPage < off {
		return size
	}
	return min(lastPage+pageBytes, segmentSize) - off
}

// pad appends zeros up to a length.
func pad(b *gather.Buffer, length int64) {
	b.B = append(b.B, make([]byte, length-int64(b.Len()))...)
}

// put is writePieces that returns once the bytes are on disk.
func put(seg *segment, off int64, b *gather.Buffer, from int) error {
	if err := writePieces(seg, off, b, from); err != nil {
		return err
	}
	if err := seg.file.sync(); err != nil {
		return fmt.Errorf("sync %s: %w", segmentName(seg.number), err)
	}
	return nil
}

// writePieces writes b from a position on, at an offset of a segment.
func writePieces(seg *segment, off int64, b *gather.Buffer, from int) error {
	return b.Each(from, func(piece []byte) error {
		at := off
		off += int64(len(piece))
		return write(seg, at, piece)
	})
}

func write(seg *segment, off int64, b []byte) error {
	if _, err := seg.file.WriteAt(b, off); err != nil {
		return fmt.Errorf("write %s: %w", segmentName(seg.number), err)
	}
	return nil
}
