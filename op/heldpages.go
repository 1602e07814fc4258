package op

import "github.com/ringraft/ringraft/tree"

// heldPages has copies of the pages that an [elementBatch] has changed. The other pages are read from the state.
type heldPages struct {
	stored pages
	drafts []pageDraft    // in the order of their first changes
	places map[uint64]int // of the drafts, by number
	block  []byte         // memory for the next copies
	bytes  int            // that the copies count as. It is the same on all replicas
}

var _ tree.Pages = (*heldPages)(nil)

const (
	// pageSlack is how many bytes a page can grow in its copy. A removed page counts as much.
	pageSlack = 128
	// mostHeldPages is how many pages a batch has, unless its last command changes many.
	mostHeldPages = batchPageBytes / pageSlack
	// heldPageCost is about the memory of a page in drafts and places, in bytes.
	heldPageCost = 64
)

func (h *heldPages) open(reader PageReader, slot uint16, id uint64) {
	h.stored.reader = reader
	h.stored.slot = slot
	h.stored.id = id
	if h.places == nil {
		h.places = map[uint64]int{}
	}
}

func (h *heldPages) Page(number uint64) []byte {
	if i, changed := h.places[number]; changed {
		return h.drafts[i].page
	}
	return h.stored.Page(number)
}

// SetPage copies a page, perhaps over its last copy. So call it only between two commands. A nil page is removed.
func (h *heldPages) SetPage(number uint64, page []byte) {
	i, changed := h.places[number]
	if !changed {
		i = len(h.drafts)
		h.places[number] = i
		h.drafts = append(h.drafts, pageDraft{number: number})
	}
	d := &h.drafts[i]
	switch {
	case page == nil:
		d.page = nil
		h.bytes += pageSlack
	case d.page != nil && len(page) <= cap(d.page):
		d.page = append(d.page[:0], page...)
	default:
		d.page = append(h.take(len(page)+pageSlack), page...)
	}
}

func (h *heldPages) RemovePage(number uint64) { h.SetPage(number, nil) }

// take returns an empty slice with room for exactly n bytes.
func (h *heldPages) take(n int) []byte {
	h.bytes += n
	if n > cap(h.block)-len(h.block) {
		if cap(h.block) == batchPageBytes || n > batchPageBytes {
			return make([]byte, 0, n)
		}
		h.block = make([]byte, 0, min(2*h.bytes, batchPageBytes))
	}
	from := len(h.block)
	h.block = h.block[:from+n]
	return h.block[from : from : from+n]
}

func (h *heldPages) save(s State) {
	for _, d := range h.drafts {
		h.stored.store(s, d.number, d.page)
	}
}

// close forgets the collection, and keeps the memory of a usual batch.
func (h *heldPages) close() {
	if len(h.drafts) > mostHeldPages {
		*h = heldPages{}
		return
	}
	h.stored.reset()
	clear(h.places)
	clear(h.drafts)
	h.drafts = h.drafts[:0]
	h.block = h.block[:0]
	h.bytes = 0
}

// memory returns about how many bytes close has kept.
func (h *heldPages) memory() int { return cap(h.block) + heldPageCost*cap(h.drafts) }
