package op

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/redis/datatype"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// An image is all that a key has, as it is stored: its record, its pages and its media type. It has neither versions nor the id of the
// pages, so it can be compared and stored in any state. See docs/decisions/0104-undo.md.
type image struct {
	root  Record
	media []byte      // the value at the MediaKey of a string, or empty
	pages []pageDraft // in the order of their numbers
}

// ImageOf returns the encoded image of the record at key, for a [Replace].
func ImageOf(v Reader, key []byte, rec Record) []byte {
	im := readImage(v, key, v.Load(rec))
	return im.encode(key)
}

func (im *image) encode(key []byte) []byte {
	b := make([]byte, 0, im.cost(key, func(_, value int) int64 { return int64(value + PartCost) }))
	b = AppendBytes(im.appendHead(b), im.root.Value)
	for _, p := range im.pages {
		b = AppendBytes(AppendUint(b, p.number), p.page)
	}
	return b
}

// readImage refers to the memory of v.
func readImage(v Reader, key []byte, rec Record) image {
	im := image{root: rec}
	if !rec.isCollection() {
		media, _ := v.Lookup(v.SlotHash().MediaKey(key))
		im.media = media.Value
	}
	if rec.HasPages() {
		im.pages = readPages(v, key, rec)
	}
	return im
}

func readPages(v Reader, key []byte, root Record) (all []pageDraft) {
	stored := &pages{slot: v.SlotHash().SlotOf(key)}
	stored.id, _ = PagedID(root.Value)
	stored.readFrom(v)
	add := func(number uint64, page []byte) {
		if len(page) > 0 {
			all = append(all, pageDraft{number, page})
		}
	}
	if root.IsPagedString() {
		for number := range uint64(pagesOfString(root.Length())) {
			add(number, stored.Page(number))
		}
		return all
	}
	EachPage(root, stored, add)
	slices.SortFunc(all, func(a, b pageDraft) int { return cmp.Compare(a.number, b.number) })
	return all
}

// appendHead appends all but the values of the root and the pages. Stickiness has no effect on a protected record.
func (im *image) appendHead(b []byte) []byte {
	b = AppendInt(b, im.root.Deadline)
	b = AppendBool(b, im.root.Tree)
	b = AppendBool(b, im.root.Protected)
	b = AppendBool(b, im.root.Sticky && !im.root.Protected)
	return AppendBytes(b, im.media)
}

// decodeImage refers to the memory of b.
func decodeImage(b []byte) (im image, err *Error) {
	r := NewDecoder(b)
	im.root = Record{Deadline: r.Int("deadline"), Tree: r.Bool("tree"), Protected: r.Bool("protected"), Sticky: r.Bool("sticky")}
	im.media = r.Bytes("media")
	im.root.Value = r.Bytes("value")
	for len(r.b) > 0 {
		im.pages = append(im.pages, pageDraft{r.Uint("number"), r.Bytes("page")})
	}
	if r.done() != nil || !im.hasValidRoot() || !im.hasValidPages() {
		return image{}, errDamagedImage()
	}
	return im, nil
}

func errDamagedImage() *Error { return Invalid("image", "is damaged") }

// checkRecords refuses records that not all replicas of a group can hold, in the words of those replicas.
func (im *image) checkRecords(s State) *Error {
	stored := pages{drafts: im.pages}
	if len(im.root.Value) > recordLimit(s) || stored.oversized(recordLimit(s)) {
		return errDamagedImage()
	}
	return nil
}

func (im *image) hasValidRoot() bool {
	switch root := &im.root; {
	case root.Deadline < 0, len(root.Value) > maxLongRecord, len(im.media) > maxRecord:
		return false
	case root.IsPagedString():
		return !root.Protected
	case root.Tree:
		return root.Protected && len(root.Value) > TreeHead && datatype.ByTag(root.Value[0]).IsCollection()
	}
	return true
}

func (im *image) hasValidPages() bool {
	for i, p := range im.pages {
		ascends := i == 0 || p.number > im.pages[i-1].number
		if !ascends || len(p.page) == 0 || len(p.page) > maxLongRecord {
			return false
		}
	}
	return len(im.pages) == 0 || im.root.HasPages()
}

// cost sums up a measure of all records, which gets the lengths of a key and its value.
func (im *image) cost(key []byte, measure func(key, value int) int64) int64 {
	const mediaKeyBytes = AttachedHead + 32
	sum := measure(len(key), len(im.root.Value))
	if len(im.media) > 0 {
		sum += measure(mediaKeyBytes, len(im.media))
	}
	var at pages
	for _, p := range im.pages {
		sum += measure(len(at.key(p.number)), len(p.page))
	}
	return sum
}

func (im *image) digest() uint64 {
	var h xxhash.Digest
	h.Reset()
	head := im.appendHead(make([]byte, 0, 32))
	value := im.root.Value
	if im.root.Tree && len(value) >= TreeHead {
		head = append(head, value[0])
		value = value[TreeHead:]
	}
	_, _ = h.Write(AppendUint(head, xxhash.Sum64(value))) // never fails
	for _, p := range im.pages {
		_, _ = h.Write(AppendUint(AppendUint(reuse.Empty(head), p.number), xxhash.Sum64(p.page)))
	}
	return h.Sum64()
}

func isStream(rec Record) bool {
	return rec.isCollection() && len(rec.Value) >= TreeHead && collection.Type(rec.Value[0]) == collection.Stream
}

// lastStreamID returns zeros unless the record at key is a stream.
func lastStreamID(v View, key []byte, rec Record) [2]uint64 {
	if !isStream(rec) {
		return [2]uint64{}
	}
	stored := &pages{slot: v.SlotHash().SlotOf(key)}
	stored.readFrom(v)
	t, _ := openTree(rec, stored)
	call := collection.Call{Tree: t.Tree, Type: t.kind}
	return call.LastID()
}

// raiseLastID makes the last id of a stream at least floor.
func (im *image) raiseLastID(floor [2]uint64) {
	if !isStream(im.root) || floor == [2]uint64{} {
		return
	}
	byNumber := make(pageMap, len(im.pages))
	for _, p := range im.pages {
		byNumber[p.number] = p.page
	}
	t, _ := openTree(im.root, &pages{outside: byNumber})
	call := collection.Call{Tree: t.Tree, Type: t.kind}
	if !call.RaiseLastID(floor) {
		return
	}
	im.root.Value = t.encode()
	t.pages.copyTo(byNumber)
	im.pages = reuse.Empty(im.pages)
	for _, number := range slices.Sorted(maps.Keys(byNumber)) {
		im.pages = append(im.pages, pageDraft{number, byNumber[number]})
	}
}

// pageMap has the pages of a tree by their numbers.
type pageMap map[uint64][]byte

func (m pageMap) Page(number uint64) []byte          { return m[number] }
func (m pageMap) SetPage(number uint64, page []byte) { m[number] = page }
func (m pageMap) RemovePage(number uint64)           { delete(m, number) }

// store writes all records. The caller has asked for room. Pages get the next version of the slot as their id.
func (im *image) store(s State, key []byte) {
	root := im.root
	at := pages{slot: s.SlotHash().SlotOf(key), drafts: im.pages}
	if root.Tree {
		at.id = s.LastVersion(at.slot) + 1
		at.save(s)
		root.Value = bytes.Clone(root.Value) // it may be the memory of the entry
		binary.BigEndian.PutUint64(root.Value[1:], at.id)
	}
	_, _, _ = s.Store(key, root)
	s.Raise(at.slot, at.id) // in a rehearsal, Store takes no version
	if len(im.media) == 0 {
		s.Remove(s.SlotHash().MediaKey(key))
		return
	}
	_, _, _ = s.Store(s.SlotHash().MediaKey(key), Record{Value: im.media, Deadline: root.Deadline, Sticky: root.Protected})
}
