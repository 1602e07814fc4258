package op

import "github.com/ringraft/ringraft/internal/sys/reuse"

// pageTable finds the pages of a batch by their numbers. A tree numbers its pages in sequence, so the low bits are a good hash. That makes
// a lookup several times cheaper than in a map.
type pageTable struct {
	pages   []heldPage
	buckets []int32 // 1 + the position of the first page of each chain, or 0. Their number is a power of two
}

type heldPage struct {
	pageDraft
	next    int32 // as in buckets
	changed bool
}

const leastBuckets = 64

func (t *pageTable) bucket(number uint64) *int32 { return &t.buckets[number&uint64(len(t.buckets)-1)] }

// find returns the position of a page, or -1.
func (t *pageTable) find(number uint64) int32 {
	if len(t.pages) == 0 {
		return -1
	}
	i := *t.bucket(number) - 1
	for i >= 0 && t.pages[i].number != number {
		i = t.pages[i].next - 1
	}
	return i
}

// add appends a page that the table does not have, and returns its position.
func (t *pageTable) add(number uint64, page []byte) int32 {
	position := int32(len(t.pages))
	if 2*len(t.pages) >= len(t.buckets) {
		t.buckets = make([]int32, max(2*len(t.buckets), leastBuckets))
		for i := range position {
			t.link(i)
		}
	}
	t.pages = append(t.pages, heldPage{pageDraft: pageDraft{number, page}})
	t.link(position)
	return position
}

func (t *pageTable) link(position int32) {
	page := &t.pages[position]
	first := t.bucket(page.number)
	page.next = *first
	*first = position + 1
}

func (t *pageTable) reset() {
	for i := range t.pages {
		*t.bucket(t.pages[i].number) = 0
	}
	clear(t.pages)
	t.pages = reuse.Empty(t.pages)
}
