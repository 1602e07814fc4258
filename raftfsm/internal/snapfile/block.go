package snapfile

import (
	"encoding/binary"
	"fmt"

	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/gather"
	"github.com/ringraft/ringraft/lru"
)

// A block is a slot in a snapshot: its number (2 bytes) and version counter (8), then
// its records in any order, each
//
//	key length (4)  value length (4)  version (8)  deadline (8)  stamp (8)  flags (1)  key  value
//
// with all integers big-endian. That is less than what lru counts for a record, so a
// block is never longer than BlockHead and its records' logical bytes.

const (
	BlockHead  = 2 + 8
	RecordHead = 4 + 4 + 8 + 8 + 8 + 1

	flagProtected = 1
	flagSticky    = 2  // since format 5
	flagTree      = 4  // since feature level 13
	flagLock      = 8  // since feature level 17
	flagUsed      = 16 // since feature level 32

	flagCompressed = 32 // since feature level 60
)

// AppendBlockHead begins the block of a slot.
func AppendBlockHead(b []byte, slot uint16, version uint64) []byte {
	b = binary.BigEndian.AppendUint16(b, slot)
	return binary.BigEndian.AppendUint64(b, version)
}

// AppendRecord adds a record to a block. It refers to a long value, which the cache never writes over.
func AppendRecord(b *gather.Buffer, ref lru.Ref) {
	b.B = appendRecordHead(b.B, &ref)
	b.Append(ref.Value)
}

const _ = uint(gather.Long - lru.Lasting - 1)

// appendRecordHead appends all that stands before the value.
func appendRecordHead(b []byte, ref *lru.Ref) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(len(ref.Key)))
	b = binary.BigEndian.AppendUint32(b, uint32(len(ref.Value)))
	b = binary.BigEndian.AppendUint64(b, ref.Version)
	b = binary.BigEndian.AppendUint64(b, uint64(ref.Deadline))
	b = binary.BigEndian.AppendUint64(b, ref.Stamp)
	var flags byte
	if ref.Protected {
		flags = flagProtected
	}
	if ref.Sticky {
		flags |= flagSticky
	}
	if ref.Kind == uint8(op.TreeKind) {
		flags |= flagTree
	}
	if ref.Kind == uint8(op.ClientLockKind) {
		flags |= flagLock
	}
	if ref.Used {
		flags |= flagUsed
	}
	if ref.Compressed {
		flags |= flagCompressed
	}
	b = append(b, flags)
	return append(b, ref.Key...)
}

// Block reads an encoded block: next steps to the next record, until it is false;
// then err says whether that was the end.
type Block struct {
	hash    op.Hash
	Slot    uint16
	Version uint64

	Key  []byte   // of the record that next stepped to; aliases the block
	Item lru.Item // its value aliases the block
	err  error

	rest      []byte
	lastValue []byte // if rest ends before the value of its last record
}

func openBlock(b []byte) (*Block, error) {
	if len(b) < BlockHead {
		return nil, fmt.Errorf("%d bytes are too few for a block", len(b))
	}
	slot := binary.BigEndian.Uint16(b)
	if slot >= op.Slots {
		return nil, fmt.Errorf("slot %d is over the last one, %d", slot, op.Slots-1)
	}
	return &Block{Slot: slot, Version: binary.BigEndian.Uint64(b[2:]), rest: b[BlockHead:]}, nil
}

func (b *Block) next() bool {
	if b.err != nil || len(b.rest) == 0 {
		return false
	}
	if len(b.rest) < RecordHead {
		b.err = fmt.Errorf("slot %d: a record is cut off", b.Slot)
		return false
	}
	head, body := b.rest[:RecordHead], b.rest[RecordHead:]
	key, value := uint64(binary.BigEndian.Uint32(head)), uint64(binary.BigEndian.Uint32(head[4:]))
	var valueBytes []byte
	switch {
	case key+value <= uint64(len(body)):
		valueBytes = body[key : key+value : key+value]
		b.rest = body[key+value:]
	case key == uint64(len(body)) && value == uint64(len(b.lastValue)):
		valueBytes = b.lastValue
		b.rest = nil
	default:
		b.err = fmt.Errorf("slot %d: a record of %d bytes is cut off", b.Slot, key+value)
		return false
	}
	b.Key = body[:key]
	b.Item = lru.Item{
		Value:     valueBytes,
		Version:   binary.BigEndian.Uint64(head[8:]),
		Deadline:  int64(binary.BigEndian.Uint64(head[16:])),
		Stamp:     binary.BigEndian.Uint64(head[24:]),
		Kind:      uint8(op.KindOf(b.Key)),
		Protected: head[32]&flagProtected != 0,
		Sticky:    head[32]&flagSticky != 0,
		Used:      head[32]&flagUsed != 0,

		Compressed: head[32]&flagCompressed != 0,
	}
	switch {
	case head[32]&flagTree != 0:
		b.Item.Kind = uint8(op.TreeKind)
	case head[32]&flagLock != 0:
		b.Item.Kind = uint8(op.ClientLockKind)
	}
	b.err = b.check(head[32])
	return b.err == nil
}

// check refuses what no state machine of this format writes.
func (b *Block) check(flags byte) error {
	switch kind := flags & (flagTree | flagLock); {
	case flags >= 2*flagCompressed || kind == flagTree|flagLock || kind != 0 && op.KindOf(b.Key) != op.ValueKind:
		return fmt.Errorf("slot %d, key %q: flags %#x are unknown", b.Slot, b.Key, flags)
	case b.Item.Compressed && (kind == flagTree || op.KindOf(b.Key) != op.ValueKind || compressed.CheckHead(b.Item.Value) != nil):
		return fmt.Errorf("slot %d, key %q: the value is no compressed string", b.Slot, b.Key)
	case b.Item.Version > b.Version:
		return fmt.Errorf("slot %d, key %q: version %d is over the slot's counter, %d", b.Slot, b.Key, b.Item.Version, b.Version)
	case b.hash.SlotOf(b.Key) != b.Slot:
		return fmt.Errorf("slot %d, key %q: the key belongs to slot %d", b.Slot, b.Key, b.hash.SlotOf(b.Key))
	}
	return nil
}
