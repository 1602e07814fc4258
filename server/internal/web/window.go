package web

import (
	"bytes"
	"slices"
)

// window cuts one page out of names that come in no order, in bounded memory. It also keeps the page before, so a browser can go back
// from any address.
type window[T any] struct {
	size int    // of a page
	from []byte // lower names are on earlier pages

	page, before   []entry[T] // sorted
	total, skipped int        // all names, and those below from
}

type entry[T any] struct {
	name  []byte
	value T
}

func (w *window[T]) offer(name []byte, value T) {
	w.total++
	if bytes.Compare(name, w.from) >= 0 {
		i := rankOf(w.page, name)
		if i < w.size {
			w.page = slices.Insert(w.page[:min(len(w.page), w.size-1)], i, entry[T]{bytes.Clone(name), value})
		}
		return
	}
	w.skipped++
	i := rankOf(w.before, name)
	if i == 0 && len(w.before) == w.size {
		return
	}
	w.before = slices.Insert(w.before, i, entry[T]{bytes.Clone(name), value})
	w.before = w.before[max(0, len(w.before)-w.size):]
}

func rankOf[T any](sorted []entry[T], name []byte) int {
	i, _ := slices.BinarySearchFunc(sorted, name, func(e entry[T], name []byte) int { return bytes.Compare(e.name, name) })
	return i
}

// paging is the place of a page in a sorted list.
type paging struct {
	Total    int   `json:"total"`
	Skipped  int   `json:"skipped"`            // on earlier pages
	Previous *text `json:"previous,omitempty"` // where that page begins
	Next     *text `json:"next,omitempty"`
}

func (w *window[T]) paging() paging {
	p := paging{Total: w.total, Skipped: w.skipped}
	if w.skipped > w.size {
		p.Previous = new(textOf(w.before[0].name))
	} else if w.skipped > 0 {
		p.Previous = &text{} // the first page
	}
	if w.skipped+len(w.page) < w.total {
		p.Next = new(textOf(w.nextFrom()))
	}
	return p
}

// nextFrom returns the lowest name after a page that is not empty.
func (w *window[T]) nextFrom() []byte { return slices.Concat(w.page[len(w.page)-1].name, []byte{0}) }
