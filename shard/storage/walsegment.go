package storage

// A segment of a log of the kind wal, as hashicorp/raft-wal v0.4.1 wrote it. All numbers are little-endian.
//
//	segment  header, batch…, zeros
//	header   magic (4), zeros (4), first index (8), id (8), codec (8)
//	batch    frame…, commit frame
//	frame    type (1), zeros (3), length (4), payload, zeros up to a multiple of 8 bytes
//
// A commit frame has no payload. In place of a length it has the CRC-32C of all bytes since the previous commit frame.

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/fields"
)

const (
	walMagic       = 0x58eb6b0d
	walHeaderBytes = 32
	walFrameBytes  = 8 // of a frame without its payload

	walEntryFrame  = 1
	walIndexFrame  = 2 // lists the offsets of a full segment's entries
	walCommitFrame = 3
)

// walSegment is what wal-meta.db says about a segment.
type walSegment struct {
	ID        uint64
	BaseIndex uint64 // of the first entry in the file
	MinIndex  uint64 // entries before it were deleted
	MaxIndex  uint64 // entries after it were deleted; 0 in the last segment, which can still grow
	Codec     uint64
	SizeLimit int // bytes that were allocated before the first write
}

func (s walSegment) name() string { return fmt.Sprintf("%020d-%016x.wal", s.BaseIndex, s.ID) }

func (s walSegment) header() []byte {
	var b []byte
	for _, word := range []uint64{walMagic, s.BaseIndex, s.ID, s.Codec} {
		b = binary.LittleEndian.AppendUint64(b, word)
	}
	return b
}

// entries returns the entries of the file that belong to the log. They share its memory.
func (s walSegment) entries(file []byte) ([]*raft.Log, error) {
	all, end := walBatches(file)
	if len(all) > 0 && !bytes.HasPrefix(file, s.header()) {
		return nil, errors.New("its header is that of another segment")
	}
	for i, e := range all {
		if want := s.BaseIndex + uint64(i); e.Index != want {
			return nil, fmt.Errorf("it has entry %d in the place of entry %d", e.Index, want)
		}
	}
	next := s.BaseIndex + uint64(len(all))
	if s.MaxIndex >= next || s.MinIndex > s.BaseIndex && s.MinIndex >= next {
		return nil, fmt.Errorf("entry %d is missing or has a wrong checksum", next)
	}
	if s.MaxIndex != 0 {
		return all[s.MinIndex-s.BaseIndex : s.MaxIndex+1-s.BaseIndex], nil
	}
	if len(file) < s.SizeLimit && !allZero(file) {
		return nil, fmt.Errorf("it has %d of %d bytes", len(file), s.SizeLimit)
	}
	if !walTorn(file, end) {
		return nil, fmt.Errorf("entry %d has a wrong checksum, and later writes follow it", next)
	}
	return all[s.MinIndex-s.BaseIndex:], nil
}

// walBatches returns the entries of the intact batches at the start of a file, and where these end.
func walBatches(file []byte) (entries []*raft.Log, end int) {
	for {
		batch, next, intact := walBatch(file, end)
		if !intact {
			return entries, end
		}
		entries, end = append(entries, batch...), next
	}
}

// walBatch reads the batch at start. The first one includes the header. end is behind its commit frame, or 0 if it has none.
func walBatch(file []byte, start int) (entries []*raft.Log, end int, intact bool) {
	intact = true
	for at := max(start, walHeaderBytes); at+walFrameBytes <= len(file); {
		kind, number := binary.LittleEndian.Uint32(file[at:]), binary.LittleEndian.Uint32(file[at+4:])
		if kind == walCommitFrame {
			return entries, at + walFrameBytes, intact && number == crc32.Checksum(file[start:at], crc32.MakeTable(crc32.Castagnoli))
		}
		at += walFrameBytes
		if kind != walEntryFrame && kind != walIndexFrame || int64(number) > int64(len(file)-at) {
			break
		}
		if kind == walEntryFrame {
			e, ok := decodeWALEntry(file[at : at+int(number)])
			entries, intact = append(entries, e), intact && ok
		}
		at += (int(number) + walFrameBytes - 1) / walFrameBytes * walFrameBytes
	}
	return nil, 0, false
}

// walTorn reports whether all from start on can be one write that a crash has interrupted. Such a write was never acknowledged. A batch
// was written only after the one before it was on disk, so anything behind a bad batch means damage.
func walTorn(file []byte, start int) bool {
	if _, end, _ := walBatch(file, start); end != 0 {
		return allZero(file[end:])
	}
	for at := max(start, walHeaderBytes) + walFrameBytes; at < len(file); at += walFrameBytes {
		if entries, _, intact := walBatch(file, at); intact && len(entries) > 0 {
			return false
		}
	}
	return true
}

// decodeWALEntry decodes index, term and type as varints, data and extensions with their lengths, and the time. The extensions end
// with our own checksum.
func decodeWALEntry(b []byte) (e *raft.Log, ok bool) {
	r := fields.Reader{B: b}
	e = &raft.Log{Index: r.Uint(), Term: r.Uint(), Type: raft.LogType(r.Uint()), Data: r.Bytes(), Extensions: r.Bytes()}
	return e, e.AppendedAt.UnmarshalBinary(r.Rest()) == nil && removeChecksum(e)
}

func allZero(b []byte) bool { return bytes.Count(b, []byte{0}) == len(b) }
