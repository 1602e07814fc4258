package sharedlog

import (
	"encoding/binary"
	"errors"
	"hash/crc32"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/fields"
	"github.com/ringraft/ringraft/internal/sys/gather"
)

// recordKind says what a record tells of a view, or of the log.
type recordKind byte

const (
	// kindEntry: an entry is stored. It follows the view's last entry, if there is one.
	kindEntry recordKind = 1 + iota
	// kindMoved: an entry stored before is needed here, as its segment will go.
	kindMoved
	// kindBounds: there is a view, and it holds exactly the entries between two
	// indexes; 0 and 0 for none.
	kindBounds
	// kindDrop: there is no such view any more.
	kindDrop
	// kindRelease: segments below a number are not needed any more.
	kindRelease
)

const (
	// recordHead is the length of checksum and size in front of a record, recordKindAt
	// where its kind stands; its size counts from there.
	recordHead   = 8
	recordKindAt = recordHead
	// maxBatch bounds what a view stores at once, in bytes: above it the offsets of a segment
	// could overflow 32 bits.
	maxBatch = 1 << 30
)

// record is one record, read. Which fields are set depends on the kind.
type record struct {
	kind        recordKind
	id          ID
	entry       raft.Log // its Data and Extensions share the memory that was read from
	first, last uint64
	oldest      uint32
}

var errRecord = errors.New("it cannot be read")

// beginRecord begins a record of a view; endRecord must follow. The record's checksum
// is set by sealRecords, when its place is known.
func beginRecord(b []byte, kind recordKind, id ID) []byte {
	b = append(b, 0, 0, 0, 0, 0, 0, 0, 0, byte(kind))
	b = binary.AppendUvarint(b, id.Group)
	return binary.AppendUvarint(b, id.Generation)
}

// endRecord sets the size of the record that begins at from.
func endRecord(b []byte, from int) []byte {
	binary.LittleEndian.PutUint32(b[from+4:], uint32(len(b)-from-recordHead))
	return b
}

// appendEntry refers to long data, which ends its record.
func appendEntry(b *gather.Buffer, id ID, e *raft.Log) {
	from := len(b.B)
	head := beginRecord(b.B, kindEntry, id)
	head = binary.AppendUvarint(head, e.Index)
	head = binary.AppendUvarint(head, e.Term)
	head = append(head, byte(e.Type))
	head = fields.AppendBytes(fields.AppendTime(head, e.AppendedAt), e.Extensions)
	binary.LittleEndian.PutUint32(head[from+4:], uint32(len(head)-from-recordHead+len(e.Data)))
	b.B = head
	b.AppendEntry(e.Data)
}

func appendMoved(b, raw []byte) []byte {
	from := len(b)
	b = append(b, raw...)
	b[from+recordKindAt] = byte(kindMoved)
	return b
}

// encodeRecord returns appendRecord for a batch.
func encodeRecord(kind recordKind, id ID, numbers ...uint64) func(*gather.Buffer) {
	return func(b *gather.Buffer) { b.B = appendRecord(b.B, kind, id, numbers...) }
}

// appendRecord appends a record that has only numbers.
func appendRecord(b []byte, kind recordKind, id ID, numbers ...uint64) []byte {
	from := len(b)
	b = beginRecord(b, kind, id)
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return endRecord(b, from)
}

// recordSize bounds what appendEntry appends, in bytes.
func recordSize(e *raft.Log) int {
	return recordHead + 1 + 6*binary.MaxVarintLen64 + 1 + len(e.Extensions) + len(e.Data)
}

// copiedBytes returns the most that appendEntry copies of some entries.
func copiedBytes(entries []*raft.Log) (size int) {
	for _, e := range entries {
		size += recordSize(e)
		if len(e.Data) >= gather.LongEntry {
			size -= len(e.Data)
		}
	}
	return size
}

// nextRecord returns the length of the first record in b, or 0 if it is cut off.
func nextRecord(b []byte) int {
	if len(b) < recordHead+1 {
		return 0
	}
	size := int64(recordHead) + int64(binary.LittleEndian.Uint32(b[4:]))
	if size <= recordHead || size > int64(len(b)) {
		return 0
	}
	return int(size)
}

// sealRecords sets the checksums of the records in b from a position on. The first of them will stand at an offset of a segment.
func sealRecords(b *gather.Buffer, from int, segment uint32, off int64) {
	for from < b.Len() {
		piece := b.From(from)
		size := recordHead + int(binary.LittleEndian.Uint32(piece[4:]))
		sum := checksum(segment, off, piece[4:min(size, len(piece))])
		if size > len(piece) {
			sum = crc32.Update(sum, crc32.MakeTable(crc32.Castagnoli), b.From(from+len(piece)))
		}
		binary.LittleEndian.PutUint32(piece, sum)
		from += size
		off += int64(size)
	}
}

// openRecord returns the record that b holds, if it is intact and belongs at the place.
func openRecord(b []byte, segment uint32, off int64) (record, error) {
	if n := nextRecord(b); n == 0 || n != len(b) || binary.LittleEndian.Uint32(b) != checksum(segment, off, b[4:]) {
		return record{}, errRecord
	}
	r := fields.Reader{B: b[recordKindAt+1:]}
	rec := record{kind: recordKind(b[recordKindAt]), id: ID{r.Uint(), r.Uint()}}
	switch rec.kind {
	case kindEntry, kindMoved:
		rec.entry = readEntry(&r)
	case kindBounds:
		rec.first, rec.last = r.Uint(), r.Uint()
		if (rec.first == 0) != (rec.last == 0) || rec.first > rec.last {
			r.Fail()
		}
	case kindDrop:
	case kindRelease:
		oldest := r.Uint()
		rec.oldest = uint32(oldest)
		if uint64(rec.oldest) != oldest {
			r.Fail()
		}
	default:
		r.Fail()
	}
	if r.Done() != nil {
		return record{}, errRecord
	}
	return rec, nil
}

// checksum covers where bytes stand and what they are.
func checksum(segment uint32, off int64, b []byte) uint32 {
	var place [12]byte
	binary.LittleEndian.PutUint32(place[0:], segment)
	binary.LittleEndian.PutUint64(place[4:], uint64(off))
	table := crc32.MakeTable(crc32.Castagnoli)
	return crc32.Update(crc32.Checksum(place[:], table), table, b)
}

// readEntry reads to the end of the record.
func readEntry(r *fields.Reader) raft.Log {
	e := raft.Log{Index: r.Uint(), Term: r.Uint(), Type: raft.LogType(r.Byte()), AppendedAt: r.Time(), Extensions: r.Bytes()}
	if e.Index == 0 {
		r.Fail()
	}
	e.Data = r.Rest()
	return e
}
