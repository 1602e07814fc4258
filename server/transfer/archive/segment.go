package archive

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/raftfsm"
)

// The content of a segment is a list of numbers as varints, and of commands:
//
//	group, timeline, after
//	for each command: index, length, bytes
//	0, last index, digest there or 0 if it is not known

// maxCommand is far more bytes than any entry has.
const maxCommand = 1 << 30

var errMisnamed = errors.New("its content does not match its name")

// SegmentWriter builds one segment after the other, in memory that it reuses. The zero value is ready.
type SegmentWriter struct {
	archive *Archive
	segment Segment
	packer  *packer
	packed  bytes.Buffer
	sink    struct{ io.Writer } // of the packer: packed, or a running upload
	last    *io.LimitedReader   // the command of AddLast, or nil
	numbers []byte
	flushes []flushNote
}

// Begin starts a segment behind a position.
func (w *SegmentWriter) Begin(a *Archive, after Position) error {
	if w.packer == nil {
		w.packer = newPacker()
	}
	w.archive = a
	w.segment = Segment{Position: after, After: after.Index}
	reuse.Poison(w.packed.Bytes())
	w.packed.Reset()
	w.last = nil
	w.flushes = nil
	w.sink.Writer = &w.packed
	if err := w.packer.begin(&w.sink, a.firstLine(), a.keys.Recipients); err != nil {
		return err
	}
	return w.writeNumbers(after.Group, uint64(after.Began), after.Index)
}

func (w *SegmentWriter) writeNumbers(numbers ...uint64) error {
	w.numbers = reuse.Empty(w.numbers)
	for _, n := range numbers {
		w.numbers = binary.AppendUvarint(w.numbers, n)
	}
	_, err := w.packer.Write(w.numbers)
	return err
}

// Add appends the next command of the log.
func (w *SegmentWriter) Add(index uint64, command []byte) error {
	if err := w.announce(index, command, int64(len(command))); err != nil {
		return err
	}
	if len(command) > blockBytes {
		w.packed.Grow(len(command) + blockBytes) // doubling would need several times as much
	}
	_, err := w.packer.Write(command)
	return err
}

// AddLast is Add for a long command that ends the segment. Put packs it while the store reads, and makes no copy. first must be
// enough for [opcodec.DecodeEntry]. rest has the other bytes, and may be nil.
func (w *SegmentWriter) AddLast(index uint64, first []byte, rest *io.LimitedReader) error {
	w.last = &io.LimitedReader{R: bytes.NewReader(first), N: int64(len(first))}
	if rest != nil {
		w.last.R = io.MultiReader(w.last.R, rest)
		w.last.N += rest.N
	}
	return w.announce(index, first, w.last.N)
}

// announce writes what stands before a command, given its first bytes.
func (w *SegmentWriter) announce(index uint64, first []byte, length int64) error {
	entry, err := opcodec.DecodeEntry(first)
	if err != nil {
		return fmt.Errorf("entry %d: %w", index, err)
	}
	w.segment.Time = max(w.segment.Time, entry.Time)
	w.segment.Bytes += length
	return w.writeNumbers(index, uint64(length))
}

// AddFlush notes a flush in the last command.
func (w *SegmentWriter) AddFlush(f raftfsm.Flush) {
	w.flushes = append(w.flushes, flushNote{Timeline: w.segment.Timeline, Flush: f, time: w.segment.Time})
}

// Size returns about how many bytes the object has so far.
func (w *SegmentWriter) Size() int { return w.packed.Len() }

// Shrink lets go of the command of AddLast, and of the writer's own memory if it has more than so many bytes.
func (w *SegmentWriter) Shrink(most int) {
	w.last = nil
	if w.packed.Cap() > most {
		w.packed = bytes.Buffer{}
	}
}

// SegmentEnd describes the last index of a segment.
type SegmentEnd struct {
	Index       uint64
	Fingerprint uint64 // see Position
	Digest      uint64 // of the state, or 0 if it is not known
	Sole        bool   // see Segment
}

// Put ends the segment, and stores it. It returns the size of the object.
func (w *SegmentWriter) Put(ctx context.Context, end SegmentEnd) (_ Segment, size int64, err error) {
	s := w.segment
	s.Index = end.Index
	s.Fingerprint = end.Fingerprint
	s.Sole = end.Sole
	if err := w.archive.putFlushNotes(ctx, w.flushes); err != nil {
		return s, 0, err
	}
	if w.last != nil {
		plainBytes := int64(w.packed.Len()) + w.last.N
		size, err = w.archive.upload(ctx, s.name(), plainBytes, func(out io.Writer) error { return w.finishInto(out, end) })
		return s, size, err
	}
	if err := w.finish(end); err != nil {
		return s, 0, err
	}
	return s, int64(w.packed.Len()), w.archive.store.Put(ctx, s.name(), w.packed.Bytes())
}

// finishInto writes the whole object: what is packed already, and then the rest.
func (w *SegmentWriter) finishInto(out io.Writer, end SegmentEnd) error {
	if _, err := out.Write(w.packed.Bytes()); err != nil {
		return err
	}
	w.sink.Writer = out
	if _, err := io.CopyN(w.packer, w.last, w.last.N); err != nil {
		return fmt.Errorf("packing entry %d: %w", end.Index, err) // a bare io.EOF would complete the object
	}
	return w.finish(end)
}

func (w *SegmentWriter) finish(end SegmentEnd) error {
	if err := w.writeNumbers(0, end.Index, end.Digest); err != nil {
		return err
	}
	return w.packer.end()
}

// logEntry is a command of a group's log.
type logEntry struct {
	index   uint64
	command []byte
}

// scanSegment visits the entries of a segment, and returns its digest.
func scanSegment(content *bufio.Reader, s Segment, visit func(logEntry) error) (digest uint64, err error) {
	if err := expectNumbers(content, s.Group, uint64(s.Began), s.After); err != nil {
		return 0, err
	}
	for last := s.After; ; {
		index, err := binary.ReadUvarint(content)
		if err != nil {
			return 0, err
		}
		if index == 0 {
			break
		}
		if index <= last || index > s.Index {
			return 0, errMisnamed
		}
		command, err := readCommand(content, min(s.Bytes, maxCommand))
		if err != nil {
			return 0, err
		}
		if err := visit(logEntry{index, command}); err != nil {
			return 0, err
		}
		last = index
	}
	if err := expectNumbers(content, s.Index); err != nil {
		return 0, err
	}
	return binary.ReadUvarint(content)
}

func readCommand(content *bufio.Reader, most int64) ([]byte, error) {
	length, err := binary.ReadUvarint(content)
	if err != nil {
		return nil, err
	}
	if length > uint64(max(most, 0)) {
		return nil, errMisnamed
	}
	command := make([]byte, length)
	_, err = io.ReadFull(content, command)
	return command, err
}

func expectNumbers(content *bufio.Reader, numbers ...uint64) error {
	for _, want := range numbers {
		got, err := binary.ReadUvarint(content)
		if err != nil {
			return err
		}
		if got != want {
			return errMisnamed
		}
	}
	return nil
}
