package command

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// LCS finds the longest text that two strings have in common, not necessarily in one piece.

// maxCells is the size of the table that LCS needs: the product of both lengths. A cell has two bytes.
const maxCells = 16 << 20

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
		return wire.LimitError("ERR the strings are too long: the product of their lengths can be 16777216")
	}
	memory := t.client.NewReply(0).Memory
	defer memory.Set(0)
	memory.Set(2 * (len(a.Value) + 1) * (len(b.Value) + 1))
	common := newCommonText(a.Value, b.Value)
	switch text, matches := common.trace(); {
	case o.length:
		r.Integer(int64(common.at(len(a.Value), len(b.Value))))
	case o.ranges:
		writeMatches(r, o, matches, len(text))
	default:
		r.Bulk(text)
	}
	return nil
}

// commonText has the length of the longest common text of each two beginnings of a and b.
type commonText struct {
	a, b    []byte
	lengths []uint16 // the shorter string has 4,096 bytes at most
}

func newCommonText(a, b []byte) *commonText {
	c := &commonText{a, b, make([]uint16, (len(a)+1)*(len(b)+1))}
	for i := range a {
		for j := range b {
			length := max(c.at(i, j+1), c.at(i+1, j))
			if a[i] == b[j] {
				length = c.at(i, j) + 1
			}
			c.lengths[(i+1)*(len(b)+1)+j+1] = length
		}
	}
	return c
}

func (c *commonText) at(i, j int) uint16 { return c.lengths[i*(len(c.b)+1)+j] }

// match is a piece of the common text: where it begins in a and b, and its length.
type match struct{ a, b, length int }

// trace returns the text, and its pieces from the last to the first.
func (c *commonText) trace() (text []byte, matches []match) {
	open := false // the last match may go on
	for i, j := len(c.a), len(c.b); i > 0 && j > 0; {
		if c.a[i-1] != c.b[j-1] {
			if open = false; c.at(i-1, j) > c.at(i, j-1) {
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
