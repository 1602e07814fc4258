package op

import (
	"bytes"
	"encoding/binary"
)

// Rehash converts all records of one slot of a backup for a cluster with this hash. The converted records are copies, and belong to any
// slots. newID returns an id that no other collection gets: the old ones are unique only within their slot.
//
// Stranded are the restorable records that belong to the slot, and not to a key or name. Rehash drops the rest: records that are not
// restorable, and the remains of deleted keys.
func (h Hash) Rehash(records []Adopted, newID func() uint64) (converted, stranded []Adopted) {
	r := rehasher{hash: h, newID: newID, pages: map[uint64][]byte{}, media: map[string]Adopted{}}
	for _, rec := range records {
		if KindOf(rec.Key) == MediaKind {
			r.media[string(rec.Key[attachedHead:])] = rec
		}
	}
	for _, rec := range records {
		r.convert(rec)
	}
	for _, rec := range records {
		if KindOf(rec.Key) == PageKind {
			r.convertPage(rec)
		}
	}
	return r.converted, r.stranded
}

// rehasher converts one slot.
type rehasher struct {
	hash  Hash
	newID func() uint64
	pages map[uint64][]byte  // the beginning of the new keys of the pages of each collection, by its old id
	media map[string]Adopted // by name

	converted, stranded []Adopted
}

func (r *rehasher) convert(rec Adopted) {
	switch kind := KindOf(rec.Key); kind {
	case ValueKind:
		r.add(bytes.Clone(rec.Key), rec.Record)
		added := &r.converted[len(r.converted)-1]
		added.Stored = bytes.Clone(rec.Stored)
		added.Dictionary = rec.Dictionary
		r.convertMedia(rec.Key)
	case FunctionKind: // its slot is fixed
		r.add(bytes.Clone(rec.Key), rec.Record)
	case LockKind:
		rec.Value = shiftLock(rec.Record, 0) // with all tokens, since the record may get another version
		r.add(r.hash.lockKey(rec.Key[attachedHead:]), rec.Record)
	case LimitKind, QueueKind:
		name := rec.Key[attachedHead:]
		r.add(AttachedKey(r.hash.SlotOf(name), kind, name), rec.Record)
	case DeliveryKind:
		requeue, ok := RequeueOf(rec.Key, rec.Value)
		if !ok {
			r.stranded = append(r.stranded, rec)
			return
		}
		r.add(r.hash.DeliveryKey(requeue.Key, requeue.Delivery), rec.Record)
	case PageKind, MediaKind, GhostKind: // they follow their key, if that exists
	default:
		if kind.Has(Restorable) {
			r.stranded = append(r.stranded, rec)
		}
	}
}

func (r *rehasher) convertMedia(key []byte) {
	if len(r.media) == 0 {
		return
	}
	mediaKey := r.hash.MediaKey(key)
	if media, found := r.media[string(mediaKey[attachedHead:])]; found {
		r.add(mediaKey, media.Record)
	}
}

func (r *rehasher) convertPage(page Adopted) {
	owner := r.pages[PageOwner(page.Key)]
	if owner == nil || len(page.Key) < attachedHead+8 {
		return
	}
	number, _ := binary.Uvarint(page.Key[attachedHead+8:])
	r.add(binary.AppendUvarint(bytes.Clone(owner), number), page.Record)
}

func (r *rehasher) add(key []byte, rec Record) {
	rec.Value = bytes.Clone(rec.Value)
	if rec.Tree && len(rec.Value) >= treeHead {
		id := r.newID()
		if old, paged := PagedID(rec.Value); paged {
			r.pages[old] = AttachedKey(r.hash.SlotOf(key), PageKind, binary.BigEndian.AppendUint64(nil, id))
		}
		binary.BigEndian.PutUint64(rec.Value[1:], id)
	}
	r.converted = append(r.converted, Adopted{Key: key, Record: rec})
}
