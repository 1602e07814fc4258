package op

import (
	"bytes"
	"encoding/binary"
)

// Scan reads a page of the keys that start with Prefix, slot by slot and within a slot
// in an order that is the same on all replicas but means nothing. It runs from Cursor to
// the end of slot Last; all slots between must belong to one group. A key that is there
// from the scan's start to its end is returned; one that comes or goes may be. Attached
// records are on pages of their own. Result: Items, perhaps none, and Next, the cursor to go on
// with, empty when slot Last is done.
type Scan struct {
	Prefix []byte
	Cursor []byte // from ScanCursor, or a result's Next
	Last   uint16 // slot
	Limit  int    // keys in the page, 1 to MaxKeys
	Values bool   // whether Items hold the values too
	// Attached asks for attached records, and for no others. Only nodes may.
	Attached bool
	// Locks asks for locks instead, with Prefix for their names. Items then have the name as the key and, of
	// the holder, the owner as the value, the token as the version, and how long its lease lasts.
	Locks LockReader
	// Queues asks for queues instead, in the same way. The value is what [collection.ReadStatus] reads.
	Queues bool
	// Outboxes asks for outboxes instead, in the same way. An outbox has parts in many slots. It is on a page once, and can be on the next
	// one again.
	Outboxes bool
	// Database0 lets the scan leave out keys of the other databases of Redis clients. Fronts lets a scan of attached records leave out those
	// whose kinds are not [OfFronts].
	Database0, Fronts bool
	// Summaries asks for a [Summary] in the place of each value. Number then has the logical bytes of the group, and Found says that
	// some of them are about to be freed.
	Summaries bool
	// Sizes asks for summaries with only Type, and with the Bytes of the key and of its [Stat]. They read no pages. It needs the same level.
	Sizes bool
}

// named returns the kind of records that are asked for by their names, ValueKind if it is none.
func (o Scan) named() RecordKind {
	switch {
	case o.Locks != nil:
		return LockKind
	case o.Queues:
		return QueueKind
	case o.Outboxes:
		return OutboxKind
	}
	return ValueKind
}

// ScanCursor returns the cursor of the keys of slot that come after the key after, and of
// the slots behind it.
func ScanCursor(slot uint16, after []byte) []byte {
	return append(binary.BigEndian.AppendUint16(nil, slot), after...)
}

// SplitCursor returns a cursor's slot and the key to go on after.
func SplitCursor(cursor []byte) (slot uint16, after []byte, err *Error) {
	if len(cursor) < 2 || len(cursor) > 2+maxClientKey {
		return 0, nil, Invalid("cursor", "has %d bytes; it has 2 to %d", len(cursor), 2+maxClientKey)
	}
	slot = binary.BigEndian.Uint16(cursor)
	if slot >= Slots {
		return 0, nil, Invalid("cursor", "names slot %d; the last one is %d", slot, Slots-1)
	}
	return slot, cursor[2:], nil
}

func (o Scan) Code() Code {
	switch {
	case o.Summaries:
		return CodeScanSummaries
	case o.Sizes:
		return CodeScanSizes
	case o.Attached && o.Fronts:
		return CodeScanFronts
	case o.Attached:
		return CodeScanAttached
	case o.Locks != nil:
		return CodeScanLocks
	case o.Queues:
		return CodeScanQueues
	case o.Outboxes:
		return CodeScanOutboxes
	case o.Database0:
		return CodeScanDatabase0
	}
	return CodeScan
}

// NumSlots counts the slots from the cursor to Last.
func (o Scan) NumSlots() int {
	first, _, err := SplitCursor(o.Cursor)
	if err != nil || o.Last < first {
		return 0
	}
	return int(o.Last-first) + 1
}

func (o Scan) Slot(i int) uint16 {
	first, _, _ := SplitCursor(o.Cursor)
	return first + uint16(i)
}

func (o Scan) Check(l Limits) *Error {
	first, _, err := SplitCursor(o.Cursor)
	switch {
	case err != nil:
		return err
	case o.Last < first || o.Last >= Slots:
		return Invalid("last", "slot %d does not lie between the cursor's, %d, and %d", o.Last, first, Slots-1)
	case o.Limit < 1 || o.Limit > MaxKeys:
		return Invalid("limit", "is %d; it must lie between 1 and %d", o.Limit, MaxKeys)
	}
	return checkPrefix("prefix", o.Prefix, l)
}

// Covers reports whether key lies in the scan's range.
func (h Hash) Covers(o Scan, key []byte) bool {
	slot := h.SlotOf(key)
	first, _, _ := SplitCursor(o.Cursor)
	return slot >= first && slot <= o.Last && bytes.HasPrefix(key, o.Prefix)
}

func (o Scan) AppendTo(b []byte) []byte {
	b = AppendBytes(b, o.Prefix)
	b = AppendBytes(b, o.Cursor)
	b = AppendUint(b, uint64(o.Last))
	b = AppendInt(b, int64(o.Limit))
	return AppendBool(b, o.Values)
}

// ScanDecoder returns the decoder of the scans that ask for the same kind of records as kind.
func ScanDecoder(kind Scan) func(*Decoder) Op {
	return func(r *Decoder) Op {
		o := kind
		o.Prefix, o.Cursor, o.Last = r.Bytes("prefix"), r.Bytes("cursor"), r.Slot("last")
		o.Limit, o.Values = int(r.Int("limit")), r.Bool("values")
		return o
	}
}

// pageBytes bounds a page's keys and values, unless its first key alone has more: so
// a page fits into one answer, whatever the sizes of what it holds.
const pageBytes = 1 << 20

// pageLook is at about how many records a page looks, whatever their keys start with: so
// a scan that finds little keeps nobody waiting for more than some milliseconds.
const pageLook = 16 << 10

// usualPage is for how many items a page gets memory at once.
const usualPage = 512

func (o Scan) Read(v View) Result {
	if o.Summaries {
		return o.readSummaries(v)
	}
	if o.Sizes {
		return o.readSizes(v)
	}
	slot, after, err := SplitCursor(o.Cursor)
	if err != nil {
		return Fail(err)
	}
	var res Result
	size, look, named, outboxes := 0, pageLook, o.named(), map[string]bool{}
	var empty func(slot uint16) bool
	if guide, ok := v.(GroupView); ok {
		empty = guide.EmptySlots(&o)
	}
	for ; slot <= o.Last; slot, after = slot+1, nil {
		if empty != nil && empty(slot) {
			continue
		}
		prefix := o.Prefix
		if named != ValueKind {
			prefix = AttachedKey(slot, named, prefix)
		}
		page, next, looked := v.Page(slot, o.Attached || named != ValueKind, after, prefix, o.Limit-len(res.Items), look)
		look -= looked
		if res.Items == nil && len(page) > 0 && named == ValueKind {
			res.Items = make([]Item, 0, min(o.Limit, usualPage))
		}
		for _, k := range page {
			key := []byte(k.Key)
			if !o.Values && named == ValueKind { // the record of a lock counts, since it is read
				k.Tree = k.isCollection()
				k.Value = nil
				k.Compressed = false
			}
			size += len(k.Key) + k.Length()
			if size > pageBytes && len(res.Items) > 0 {
				res.Next = ScanCursor(slot, after)
				return res
			}
			switch named {
			case LockKind:
				if it := o.Locks.Item(v, k); it.Found {
					res.Items = append(res.Items, it)
				}
			case QueueKind:
				res.Items = append(res.Items, queueItem(v, k))
			case OutboxKind:
				if name := k.Key[AttachedHead:]; !outboxes[name] {
					outboxes[name] = true
					res.Items = append(res.Items, Item{Key: []byte(name), Found: true})
				}
			default:
				rec, err := flattened(v, key, k.Record)
				if err != nil {
					return Fail(Invalid("values", "key %.200q has %d bytes; an answer has %d at most. Scan without values, or export with --format rdb",
						k.Key, k.Length(), MaxValueLimit))
				}
				res.Items = append(res.Items, NewItem(key, rec, !rec.Tree, v.Now()))
			}
			after = key
		}
		switch {
		case len(next) > 0:
			res.Next = ScanCursor(slot, next)
			return res
		case (len(res.Items) == o.Limit || look <= 0) && slot < o.Last:
			res.Next = ScanCursor(slot+1, nil)
			return res
		}
	}
	return res
}

// LockReader tells what a scan shows of the record of a lock.
type LockReader interface {
	Item(v View, k Keyed) Item
}
