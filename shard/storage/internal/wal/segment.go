package wal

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
	"github.com/ringraft/ringraft/shard/storage/internal/checksum"
)

const (
	magic       = 0x58eb6b0d
	headerBytes = 32
	frameBytes  = 8 // of a frame without its payload

	entryFrame  = 1
	indexFrame  = 2 // lists the offsets of a full segment's entries
	commitFrame = 3
)

// segment is what wal-meta.db says about a segment.
type segment struct {
	ID        uint64
	BaseIndex uint64 // of the first entry in the file
	MinIndex  uint64 // entries before it were deleted
	MaxIndex  uint64 // entries after it were deleted; 0 in the last segment, which can still grow
	Codec     uint64
	SizeLimit int // bytes that were allocated before the first write
}

func (s segment) name() string { return fmt.Sprintf("%020d-%016x.wal", s.BaseIndex, s.ID) }

func (s segment) header() []byte {
	var b []byte
	for _, word := range []uint64{magic, s.BaseIndex, s.ID, s.Codec} {
		b = binary.LittleEndian.AppendUint64(b, word)
	}
	return b
}

// entries returns the entries of the file that belong to the log. They share its memory.
func (s segment) entries(file []byte) ([]*raft.Log, error) {
	all, end := readBatches(file)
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
	if !isTorn(file, end) {
		return nil, fmt.Errorf("entry %d has a wrong checksum, and later writes follow it", next)
	}
	return all[s.MinIndex-s.BaseIndex:], nil
}

// readBatches returns the entries of the intact batches at the start of a file, and where these end.
func readBatches(file []byte) (entries []*raft.Log, end int) {
	for {
		batch, next, intact := readBatch(file, end)
		if !intact {
			return entries, end
		}
		entries, end = append(entries, batch...), next
	}
}

// readBatch reads the batch at start. The first one includes the header. end is behind its commit frame, or 0 if it has none.
func readBatch(file []byte, start int) (entries []*raft.Log, end int, intact bool) {
	intact = true
	for at := max(start, headerBytes); at+frameBytes <= len(file); {
		kind, number := binary.LittleEndian.Uint32(file[at:]), binary.LittleEndian.Uint32(file[at+4:])
		if kind == commitFrame {
			return entries, at + frameBytes, intact && number == crc32.Checksum(file[start:at], crc32.MakeTable(crc32.Castagnoli))
		}
		at += frameBytes
		if kind != entryFrame && kind != indexFrame || int64(number) > int64(len(file)-at) {
			break
		}
		if kind == entryFrame {
			e, ok := decodeEntry(file[at : at+int(number)])
			entries, intact = append(entries, e), intact && ok
		}
		at += (int(number) + frameBytes - 1) / frameBytes * frameBytes
	}
	return nil, 0, false
}

// isTorn reports whether all from start on can be one write that a crash has interrupted. Such a write was never acknowledged. A batch
// was written only after the one before it was on disk, so anything behind a bad batch means damage.
func isTorn(file []byte, start int) bool {
	if _, end, _ := readBatch(file, start); end != 0 {
		return allZero(file[end:])
	}
	for at := max(start, headerBytes) + frameBytes; at < len(file); at += frameBytes {
		if entries, _, intact := readBatch(file, at); intact && len(entries) > 0 {
			return false
		}
	}
	return true
}

// decodeEntry decodes index, term and type as varints, data and extensions with their lengths, and the time. The extensions end
// with our own checksum.
func decodeEntry(b []byte) (e *raft.Log, ok bool) {
	r := fields.Reader{B: b}
	e = &raft.Log{Index: r.Uint(), Term: r.Uint(), Type: raft.LogType(r.Uint()), Data: r.Bytes(), Extensions: r.Bytes()}
	return e, e.AppendedAt.UnmarshalBinary(r.Rest()) == nil && checksum.Remove(e)
}

func allZero(b []byte) bool { return bytes.Count(b, []byte{0}) == len(b) }
