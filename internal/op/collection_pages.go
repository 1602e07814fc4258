package op

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/ringraft/ringraft/internal/data/tree"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// pages are those of one collection. Changes are kept here until they are saved: a command can change a page many times, and can
// still fail in the end.
type pages struct {
	// One of these three has the stored pages.
	reader  PageReader
	lookup  func(key []byte) (Record, bool)
	outside tree.Pages

	slot    uint16
	id      uint64
	drafts  []pageDraft    // in the order of their first changes
	places  map[uint64]int // of the drafts behind the first fewDrafts, by number
	lastKey []byte
}

type pageDraft struct {
	number uint64
	page   []byte // nil: removed
}

// fewDrafts are searched faster than a map.
const fewDrafts = 16

// readFrom lets v supply the stored pages.
func (p *pages) readFrom(v Reader) {
	switch v := v.(type) {
	case PageReader:
		p.reader = v
	case Records:
		p.lookup = v.Peek // nothing changes before save. A search would copy the whole collection
	default:
		p.lookup = v.Lookup
	}
}

// key returns the key of a page. It is valid until the next call.
func (p *pages) key(number uint64) []byte {
	if p.lastKey == nil {
		p.lastKey = make([]byte, 0, AttachedHead+8+binary.MaxVarintLen64)
	}
	return binary.AppendUvarint(binary.BigEndian.AppendUint64(appendAttachedHead(p.lastKey, p.slot, PageKind), p.id), number)
}

func (p *pages) draft(number uint64) *pageDraft {
	for i := range min(len(p.drafts), fewDrafts) {
		if p.drafts[i].number == number {
			return &p.drafts[i]
		}
	}
	if i, changed := p.places[number]; changed {
		return &p.drafts[i]
	}
	return nil
}

func (p *pages) Page(number uint64) []byte {
	switch d := p.draft(number); {
	case d != nil:
		return d.page
	case p.reader != nil:
		return p.reader.ReadPage(p.slot, p.key(number))
	case p.outside != nil:
		return p.outside.Page(number)
	}
	rec, _ := p.lookup(p.key(number))
	return rec.Value
}

func (p *pages) SetPage(number uint64, page []byte) {
	if d := p.draft(number); d != nil {
		d.page = page
		return
	}
	if len(p.drafts) == fewDrafts {
		p.places = map[uint64]int{}
	}
	if p.places != nil {
		p.places[number] = len(p.drafts)
	}
	p.drafts = append(p.drafts, pageDraft{number, page})
}

func (p *pages) RemovePage(number uint64) { p.SetPage(number, nil) }

// oversized reports whether a changed page has more than limit bytes.
func (p *pages) oversized(limit int) bool {
	return slices.ContainsFunc(p.drafts, func(d pageDraft) bool { return len(d.page) > limit })
}

// save writes the changes. It cannot fail: whoever changes a collection has asked for room.
func (p *pages) save(s State) {
	for _, d := range p.drafts {
		p.store(s, d.number, d.page)
	}
}

// store writes one page, or removes it if it is nil.
func (p *pages) store(s State, number uint64, page []byte) {
	switch w, fast := s.(PageStore); {
	case page == nil:
		s.Remove(p.key(number))
	case fast:
		w.StorePage(p.slot, p.key(number), page)
	default:
		_, _, _ = s.Store(bytes.Clone(p.key(number)), Record{Value: page, Protected: true})
	}
}

// reset forgets the collection, and keeps some memory for the next one.
func (p *pages) reset() {
	if clear(p.drafts); p.places != nil {
		p.drafts = nil
	}
	reuse.Poison(p.lastKey[:cap(p.lastKey)])
	drafts := reuse.Empty(p.drafts)
	lastKey := p.lastKey
	*p = pages{} // filled in place: copying a new struct stalls the processor
	p.drafts = drafts
	p.lastKey = lastKey
}
