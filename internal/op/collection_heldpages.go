package op

import (
	"slices"

	"github.com/ringraft/ringraft/internal/data/tree"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// heldPages has copies of the pages that an [elementBatch] has changed. It also remembers where the state has the pages that the batch has
// read. They stay there until save.
type heldPages struct {
	state   PageStore
	stored  pages
	table   pageTable
	changed []int32 // positions in the table, in the order of their first changes
	block   []byte  // memory for the next copies
	bytes   int     // that the copies count as. It is the same on all replicas

	// Memory for the pages that are loaded together.
	keys     [][]byte
	keyBytes []byte
	loaded   [][]byte
}

var _ tree.Pages = (*heldPages)(nil)

const (
	// pageSlack is how many bytes a page can grow in its copy. A removed page counts as much.
	pageSlack = 128
	// mostHeldPages is how many pages a batch has, unless one of its commands uses many.
	mostHeldPages = batchPageBytes / pageSlack
	// heldPageCost is about the memory of a page in table and changed, in bytes.
	heldPageCost = 64
	// savedTogether is how many stored pages are fetched at once before they are replaced.
	savedTogether = 16
)

func (h *heldPages) open(state PageStore, slot uint16, id uint64) {
	h.state = state
	h.stored.reader = state
	h.stored.slot = slot
	h.stored.id = id
}

func (h *heldPages) Page(number uint64) []byte {
	if i := h.table.find(number); i >= 0 {
		return h.table.pages[i].page
	}
	page := h.stored.Page(number)
	if len(h.table.pages) < mostHeldPages {
		h.table.add(number, page)
	}
	return page
}

// load reads several pages at once, for later calls of Page.
func (h *heldPages) load(numbers []uint64) {
	first := len(h.table.pages)
	h.resetKeys()
	for _, number := range numbers {
		if h.table.find(number) < 0 {
			h.table.add(number, nil)
			h.addKey(number)
		}
	}
	h.loaded = h.state.AppendPages(reuse.Empty(h.loaded), h.stored.slot, h.keys)
	for i, page := range h.loaded {
		h.table.pages[first+i].page = page
	}
	clear(h.loaded)
}

func (h *heldPages) resetKeys() {
	h.keys = reuse.Empty(h.keys)
	h.keyBytes = reuse.Empty(h.keyBytes)
}

func (h *heldPages) addKey(number uint64) {
	start := len(h.keyBytes)
	h.keyBytes = append(h.keyBytes, h.stored.key(number)...)
	h.keys = append(h.keys, h.keyBytes[start:])
}

// SetPage copies a page, perhaps over its last copy. So call it only between two commands. A nil page is removed.
func (h *heldPages) SetPage(number uint64, page []byte) {
	i := h.table.find(number)
	if i < 0 {
		i = h.table.add(number, nil)
	}
	d := &h.table.pages[i]
	if !d.changed {
		d.changed = true
		d.page = nil // that memory is the state's
		h.changed = append(h.changed, i)
	}
	switch {
	case page == nil:
		d.page = nil
		h.bytes += pageSlack
	case d.page != nil && len(page) <= cap(d.page):
		d.page = reuse.Replace(d.page, page)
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
	for part := range slices.Chunk(h.changed, savedTogether) {
		if len(h.changed) > savedTogether { // fewer are still in the processor's cache
			h.warm(part)
		}
		for _, i := range part {
			d := &h.table.pages[i]
			h.stored.store(s, d.number, d.page)
		}
	}
}

func (h *heldPages) warm(positions []int32) {
	h.resetKeys()
	for _, i := range positions {
		h.addKey(h.table.pages[i].number)
	}
	h.state.WarmPages(h.stored.slot, h.keys)
}

// close forgets the collection, and keeps the memory of a usual batch.
func (h *heldPages) close() {
	if len(h.table.pages) > mostHeldPages {
		*h = heldPages{}
		return
	}
	h.state = nil
	h.stored.reset()
	h.table.reset()
	h.changed = reuse.Empty(h.changed)
	h.block = reuse.Empty(h.block)
	h.bytes = 0
}

// memory returns about how many bytes close has kept.
func (h *heldPages) memory() int { return cap(h.block) + heldPageCost*cap(h.table.pages) }
