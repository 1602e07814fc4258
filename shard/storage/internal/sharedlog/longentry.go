package sharedlog

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/fields"
)

// This file reads an entry in parts, so that a long one need not be in memory.

// firstPartBytes is how much of an entry's record OpenEntry reads.
const firstPartBytes = 256 << 10

// OpenEntry is GetLog that leaves most of a long entry on disk. entry.Data then has only its first bytes, and rest reads the others. Only
// a read to the end shows that all of them are intact: the last one fails with ErrCorrupt if they are not. rest is nil if entry is whole.
func (v *View) OpenEntry(i uint64, entry *raft.Log) (rest *io.LimitedReader, err error) {
	rest = v.openLong(i, entry)
	if rest == nil { // GetLog also explains a failure
		return nil, v.GetLog(i, entry)
	}
	return rest, nil
}

// openLong returns nil for an entry that is short, or cannot be read in parts.
func (v *View) openLong(i uint64, entry *raft.Log) (rest *io.LimitedReader) {
	if v.EntryBytes(i) <= firstPartBytes {
		return nil
	}
	if v.log.wasInMemory.Load() { // it may not have been written yet
		if err := v.log.flush(); err != nil {
			return nil
		}
	}
	first := make([]byte, firstPartBytes)
	p, err := v.readPart(i, first, 0)
	if err != nil || p.size <= firstPartBytes {
		return nil
	}
	head := fields.Reader{B: first[recordKindAt+1:]}
	id := ID{head.Uint(), head.Uint()}
	found := readEntry(&head)
	if head.Done() != nil || id != v.id || found.Index != i {
		return nil
	}
	*entry = found
	reader := &recordReader{
		view: v, index: i, read: firstPartBytes, size: int64(p.size),
		sum: checksum(p.segment, int64(p.off), first[4:]), stored: binary.LittleEndian.Uint32(first),
	}
	return &io.LimitedReader{R: reader, N: reader.size - reader.read}
}

// readPart fills b from an offset in an entry's record, and returns where the record was. The compactor may move it at any time.
func (v *View) readPart(i uint64, b []byte, offset int64) (place, error) {
	p, found := v.at(i)
	for found {
		err := fmt.Errorf("%w: it is not there", ErrCorrupt)
		seg := v.log.chain.get(p.segment)
		if seg != nil {
			_, err = seg.file.ReadAt(b, int64(p.off)+offset)
		}
		was := p
		p, found = v.at(i)
		if !found || p != was { // its file may have other content by now
			continue
		}
		if err != nil {
			return p, fmt.Errorf("log entry %d of replica %s: read %s: %w", i, v.id, segmentName(p.segment), err)
		}
		return p, nil
	}
	return p, raft.ErrLogNotFound
}

// recordReader reads the rest of an entry's record. Its caller reads nothing beyond the end.
type recordReader struct {
	view        *View
	index       uint64
	read, size  int64  // bytes of the record
	sum, stored uint32 // checksums: of what was read, and of the whole record
}

func (r *recordReader) Read(b []byte) (int, error) {
	if _, err := r.view.readPart(r.index, b, r.read); err != nil {
		return 0, err
	}
	sum := crc32.Update(r.sum, crc32.MakeTable(crc32.Castagnoli), b)
	read := r.read + int64(len(b))
	if read == r.size && sum != r.stored {
		return 0, fmt.Errorf("%w: log entry %d of replica %s", ErrCorrupt, r.index, r.view.id)
	}
	r.sum = sum
	r.read = read
	return len(b), nil
}
