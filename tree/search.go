package tree

import (
	"bytes"
	"encoding/binary"
)

// These loops take most of the time of a command. So they pass over pairs with short lengths without decoding them.

// short returns where the key and the pair at from end, if both lengths are single bytes. Otherwise to is 0.
func (p page) short(from int) (keyEnd, to int) {
	if keyEnd = from + 1 + int(p[from]); keyEnd < len(p) && p[from]|p[keyEnd] < 0x80 {
		if to = keyEnd + 1 + int(p[keyEnd]); to <= len(p) {
			return keyEnd, to
		}
	}
	return 0, 0
}

// pass passes over the pairs from at on whose keys compare to key as less than limit, see [bytes.Compare]. It returns where the last of
// them begins and ends, and their number. last is 0 if there are none.
func (p page) pass(at int, key []byte, limit int) (last, end, n int) {
	var first [8]byte
	copy(first[:], key)
	word := binary.BigEndian.Uint64(first[:])
	for ; at < len(p); n++ {
		// Bytes behind a short key can only make its word greater, so a lesser word means a lesser key.
		keyEnd, to := p.short(at)
		switch {
		case to == 0:
			r := p.read(at)
			if to = r.to; bytes.Compare(r.key, key) >= limit {
				return last, at, n
			}
		case at+9 <= len(p) && binary.BigEndian.Uint64(p[at+1:at+9]) < word:
		case bytes.Compare(p[at+1:keyEnd], key) >= limit:
			return last, at, n
		}
		last, at = at, to
	}
	return last, at, n
}

// seek returns the first pair from start on whose key is not less than key, and the number of pairs in front of it. If there is
// none, the pair is empty and lies at the end of the page.
func (p page) seek(start int, key []byte) (r pair, before int, found bool) {
	_, at, before := p.pass(start, key, 0)
	r = p.read(at)
	return r, before, at < len(p) && bytes.Equal(r.key, key)
}

// under returns the pair of an inner page whose page has key, or would have it.
func (p page) under(key []byte) pair {
	at, _, _ := p.pass(p.read(0).to, key, 1)
	return p.read(at)
}

// skip returns where the pair begins that has a rank, or has it in the leaves below. It also returns how many pairs of the tree are in
// front of that. Leaves have level 0.
func (p page) skip(level, rank int) (at, before int) {
	for at = p.start(); at < len(p); {
		keyEnd, to := p.short(at)
		n := 1
		if to == 0 {
			r := p.read(at)
			to, n = r.to, below(r, level)
		} else if level > 0 {
			n = countIn(p[keyEnd+1 : to])
		}
		if before+n > rank {
			break
		}
		at, before = to, before+n
	}
	return at, before
}

// countIn returns the count of a child. It is the second varint of the value, so it is read from the end.
func countIn(value []byte) (n int) {
	for i := len(value) - 1; i > 0; i-- {
		if n = n<<7 | int(value[i]&0x7f); value[i-1] < 0x80 {
			break
		}
	}
	return n
}

// last returns where the last pair begins, or 0.
func (p page) last() (from int) {
	for at := 0; at < len(p); {
		from = at
		if _, at = p.short(from); at == 0 {
			at = p.read(from).to
		}
	}
	return from
}
