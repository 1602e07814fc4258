package tree

import (
	"bytes"
	"encoding/binary"
	"iter"
)

// page has pairs in the order of their keys. Each is the length of the key, the key, the length of the value, and
// the value. Pages are small, so to find a pair is to look at those in front of it.
//
// The pairs of an inner page tell of the pages below: the first key that a page had when it was made, its number,
// and how many pairs are in all leaves below it. The first page also has what comes before its first key.
type page []byte

// pair is one of a page's, and where it is there.
type pair struct {
	key, value []byte
	from, to   int
}

func appendPair(p page, key, value []byte) page {
	p = append(binary.AppendUvarint(p, uint64(len(key))), key...)
	return append(binary.AppendUvarint(p, uint64(len(value))), value...)
}

// read returns the pair that begins at from. Of a damaged page it returns what there is.
func (p page) read(from int) (r pair) {
	r.from = from
	r.key, r.to = p.bytes(from)
	r.value, r.to = p.bytes(r.to)
	return r
}

func (p page) bytes(from int) (b []byte, to int) {
	if from < len(p) && p[from] < 0x80 { // most lengths are a single byte
		if to = from + 1 + int(p[from]); to <= len(p) {
			return p[from+1 : to : to], to
		}
	}
	length, n := binary.Uvarint(p[from:])
	if n <= 0 || length > uint64(len(p)-from-n) {
		return nil, len(p)
	}
	from += n
	to = from + int(length)
	return p[from:to:to], to
}

func (p page) pairs() iter.Seq[pair] {
	return func(yield func(pair) bool) {
		for at := 0; at < len(p); {
			r := p.read(at)
			if !yield(r) {
				return
			}
			at = r.to
		}
	}
}

// seek returns the first pair whose key is not less than key, and the number of pairs in front of it. If there is
// none, the pair is empty and lies at the end of the page.
func (p page) seek(key []byte) (r pair, before int, found bool) {
	for r = range p.pairs() {
		if c := bytes.Compare(r.key, key); c >= 0 {
			return r, before, c == 0
		}
		before++
	}
	return pair{from: len(p), to: len(p)}, before, false
}

// replace returns the page with other bytes from from to to.
func (p page) replace(from, to int, by page) page {
	next := make(page, 0, len(p)-(to-from)+len(by))
	return append(append(append(next, p[:from]...), by...), p[to:]...)
}

func (p page) len() (n int) {
	for range p.pairs() {
		n++
	}
	return n
}

// split divides a page of over bound bytes into parts that have at least least pairs. changed is where a pair was put
// last, or -1. What grows at one end, as lists and streams do, leaves full pages behind. A pair is never divided.
func (p page) split(bound, changed, least int) []page {
	if len(p) <= bound {
		return []page{p}
	}
	cut := p.cut(changed, least)
	if cut == 0 {
		return []page{p}
	}
	return append(p[:cut:cut].split(bound, -1, least), p[cut:].split(bound, -1, least)...)
}

// cut returns where the pair begins at which a page is divided, 0 if it has too few.
func (p page) cut(changed, least int) int {
	var starts []int
	for r := range p.pairs() {
		starts = append(starts, r.from)
	}
	if len(starts) < 2*least {
		return 0
	}
	starts = starts[least : len(starts)-least+1]
	switch last := len(starts) - 1; {
	case changed == 0:
		return starts[0]
	case changed >= starts[last]:
		return starts[last]
	}
	for i, from := range starts {
		if from > len(p)/2 {
			return starts[max(i-1, 0)]
		}
	}
	return starts[len(starts)-1]
}
