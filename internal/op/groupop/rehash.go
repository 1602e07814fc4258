package groupop

import (
	"bytes"
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
)

// Rehash converts all records of one slot of a backup for a cluster with this hash. The converted records are copies, and belong to any
// slots. newID returns an id that no other collection gets: the old ones are unique only within their slot.
//
// Stranded are the restorable records that belong to the slot, and not to a key or name. Rehash drops the rest: records that are not
// restorable, and the remains of deleted keys.
func Rehash(h op.Hash, records []op.Adopted, newID func() uint64) (converted, stranded []op.Adopted) {
	r := rehasher{hash: h, newID: newID, pages: map[uint64][]byte{}, media: map[string]op.Adopted{}}
	for _, rec := range records {
		if op.KindOf(rec.Key) == op.MediaKind {
			r.media[string(rec.Key[op.AttachedHead:])] = rec
		}
	}
	for _, rec := range records {
		r.convert(rec)
	}
	for _, rec := range records {
		if op.KindOf(rec.Key) == op.PageKind {
			r.convertPage(rec)
		}
	}
	return r.converted, r.stranded
}

// rehasher converts one slot.
type rehasher struct {
	hash  op.Hash
	newID func() uint64
	pages map[uint64][]byte     // the beginning of the new keys of the pages of each collection, by its old id
	media map[string]op.Adopted // by name

	converted, stranded []op.Adopted
}

func (r *rehasher) convert(rec op.Adopted) {
	switch kind := op.KindOf(rec.Key); kind {
	case op.ValueKind:
		r.add(bytes.Clone(rec.Key), rec.Record)
		added := &r.converted[len(r.converted)-1]
		added.Stored = bytes.Clone(rec.Stored)
		added.Dictionary = rec.Dictionary
		r.convertMedia(rec.Key)
	case op.FunctionKind: // its slot is fixed
		r.add(bytes.Clone(rec.Key), rec.Record)
	case op.LockKind:
		rec.Value = lockop.ShiftLock(rec.Record, 0) // with all tokens, since the record may get another version
		r.add(r.hash.LockKey(rec.Key[op.AttachedHead:]), rec.Record)
	case op.LimitKind, op.QueueKind:
		name := rec.Key[op.AttachedHead:]
		r.add(op.AttachedKey(r.hash.SlotOf(name), kind, name), rec.Record)
	case op.DeliveryKind:
		requeue, ok := op.RequeueOf(rec.Key, rec.Value)
		if !ok {
			r.stranded = append(r.stranded, rec)
			return
		}
		r.add(r.hash.DeliveryKey(requeue.Key, requeue.Delivery), rec.Record)
	case op.PageKind, op.MediaKind, op.GhostKind: // they follow their key, if that exists
	default:
		if kind.Has(op.Restorable) {
			r.stranded = append(r.stranded, rec)
		}
	}
}

func (r *rehasher) convertMedia(key []byte) {
	if len(r.media) == 0 {
		return
	}
	mediaKey := r.hash.MediaKey(key)
	if media, found := r.media[string(mediaKey[op.AttachedHead:])]; found {
		r.add(mediaKey, media.Record)
	}
}

func (r *rehasher) convertPage(page op.Adopted) {
	owner := r.pages[op.PageOwner(page.Key)]
	if owner == nil || len(page.Key) < op.AttachedHead+8 {
		return
	}
	number, _ := binary.Uvarint(page.Key[op.AttachedHead+8:])
	r.add(binary.AppendUvarint(bytes.Clone(owner), number), page.Record)
}

func (r *rehasher) add(key []byte, rec op.Record) {
	rec.Value = bytes.Clone(rec.Value)
	if rec.Tree && len(rec.Value) >= op.TreeHead {
		id := r.newID()
		if old, paged := op.PagedID(rec.Value); paged {
			r.pages[old] = op.AttachedKey(r.hash.SlotOf(key), op.PageKind, binary.BigEndian.AppendUint64(nil, id))
		}
		binary.BigEndian.PutUint64(rec.Value[1:], id)
	}
	r.converted = append(r.converted, op.Adopted{Key: key, Record: rec})
}
