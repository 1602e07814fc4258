package command

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// LCS finds the longest text that two strings have in common, not necessarily in one piece.

const (
	// maxCells is the size of the table that LCS needs: the product of both lengths. It is that of Redis. A cell has one bit.
	maxCells = 128 << 20
	// sharedCells take a few ms. With more, the command does not share its transaction.
	sharedCells = 1 << 20
)

type lcsOptions struct {
	length, ranges, withLength bool
	least                      int64 // length of the ranges
}

func parseLCS(args [][]byte) (o lcsOptions, err error) {
	for ; len(args) > 0; args = args[1:] {
		switch option := strings.ToLower(string(args[0])); {
		case option == "len":
			o.length = true
		case option == "idx":
			o.ranges = true
		case option == "withmatchlen":
			o.withLength = true
		case option == "minmatchlen" && len(args) > 1:
			n, ok := number.ParseInteger(args[1])
			if !ok {
				return o, wire.ErrNotInteger
			}
			o.least, args = n, args[1:]
		default:
			return o, wire.ErrSyntax
		}
	}
	if o.length && o.ranges {
		return o, wire.Error("ERR If you want both the length and indexes, please just use IDX.")
	}
	return o, nil
}

func runLCS(t *Tx, q Request, r *wire.Reply) error {
	a, _ := t.Lookup(q.Args[0])
	b, _ := t.Lookup(q.Args[1])
	if a.Tree || b.Tree {
		return wire.Error("ERR The specified keys must contain string values")
	}
	o, err := parseLCS(q.Args[2:])
	if err != nil {
		return err
	}
	if len(a.Value)*len(b.Value) > maxCells {
		return wire.LimitError("ERR the strings are too long: the product of their lengths can be 134217728")
	}
	if len(a.Value)*len(b.Value) > sharedCells && !t.Alone() {
		return t.Err()
	}
	memory := t.client.NewReply(0).Memory
	defer memory.Set(0)
	if err := memory.Await(len(a.Value)*len(b.Value)/8 + 2*len(b.Value)); err != nil {
		return wire.NoMemory(err)
	}
	common := newCommonText(a.Value, b.Value)
	switch text, matches := common.trace(); {
	case o.length:
		r.Integer(int64(len(text)))
	case o.ranges:
		writeMatches(r, o, matches, len(text))
	default:
		r.Bulk(text)
	}
	return nil
}

// commonText has a bit for each two beginnings of a and b that end in different bytes. It is set if they have more in common without the
// last byte of a than without that of b.
type commonText struct {
	a, b []byte
	bits []byte
}

func newCommonText(a, b []byte) *commonText {
	c := &commonText{a, b, make([]byte, len(a)*len(b)/8+1)}
	lengths := make([]uint16, len(b)) // of the common texts in one row. The shorter string has 11,585 bytes at most
	for i := range a {
		var left, diagonal uint16
		for j, above := range lengths {
			switch {
			case a[i] == b[j]:
				left = diagonal + 1
			case above > left:
				left = above
				cell := i*len(b) + j
				c.bits[cell/8] |= 1 << (cell % 8)
			}
			lengths[j] = left
			diagonal = above
		}
	}
	return c
}

// skipsInA returns the bit for the beginnings that end with a[i] and b[j].
func (c *commonText) skipsInA(i, j int) bool {
	cell := i*len(c.b) + j
	return c.bits[cell/8]&(1<<(cell%8)) != 0
}

// match is a piece of the common text: where it begins in a and b, and its length.
type match struct{ a, b, length int }

// trace returns the text, and its pieces from the last to the first.
func (c *commonText) trace() (text []byte, matches []match) {
	open := false // the last match may go on
	for i, j := len(c.a), len(c.b); i > 0 && j > 0; {
		if c.a[i-1] != c.b[j-1] {
			open = false
			if c.skipsInA(i-1, j-1) {
				i--
			} else {
				j--
			}
			continue
		}
		i, j = i-1, j-1
		text = append(text, c.a[i])
		if !open {
			matches, open = append(matches, match{}), true
		}
		last := &matches[len(matches)-1]
		*last = match{i, j, last.length + 1}
	}
	slices.Reverse(text)
	return text, matches
}

func writeMatches(r *wire.Reply, o lcsOptions, all []match, length int) {
	all = slices.DeleteFunc(all, func(m match) bool { return int64(m.length) < o.least })
	r.Dict(2)
	r.Text("matches")
	r.Array(len(all))
	for _, m := range all {
		parts := 2
		if o.withLength {
			parts = 3
		}
		r.Array(parts)
		for _, first := range []int{m.a, m.b} {
			r.Array(2)
			r.Integer(int64(first))
			r.Integer(int64(first + m.length - 1))
		}
		if o.withLength {
			r.Integer(int64(m.length))
		}
	}
	r.Field("len", int64(length))
}
