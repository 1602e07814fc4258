package dump

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/ringraft/ringraft/internal/number"
	"github.com/ringraft/ringraft/internal/rdb"
	"github.com/ringraft/ringraft/op"
)

// Line is a part of a collection in JSON. Each element is a list of strings:
//
//	list, set   the element
//	hash        field and value, and perhaps the field's deadline in ms since the Unix epoch
//	zset        member and score
//	stream      id, then fields and values in turn
type Line struct {
	Type     string           `json:"type,omitempty"`
	From     int64            `json:"from,omitempty" null:"refused"` // elements in earlier lines of the key
	Elements [][]string       `json:"elements,omitempty"`
	Binary   [][][]byte       `json:"elements_base64,omitempty"` // instead, if a string is not UTF-8
	Stream   *rdb.StreamState `json:"stream,omitempty"`
	More     bool             `json:"more,omitempty"`
}

// LineOf returns the line of a part.
func LineOf(p *rdb.Part) Line {
	l := Line{Type: string(p.Type), From: int64(p.From), Stream: p.State, More: p.More}
	for _, e := range p.Elements {
		row := [][]byte{e.Name}
		switch {
		case p.Type == rdb.Sorted:
			row = append(row, number.AppendScore(nil, e.Score))
		case e.Deadline != 0:
			row = append(row, e.Value, digits(e.Deadline))
		case p.Type == rdb.Hash:
			row = append(row, e.Value)
		}
		l.Binary = append(l.Binary, row)
	}
	for _, e := range p.Entries {
		l.Binary = append(l.Binary, append([][]byte{[]byte(e.ID.String())}, e.Fields...))
	}
	texts := make([][]string, len(l.Binary))
	for i, row := range l.Binary {
		for _, b := range row {
			if !utf8.Valid(b) {
				return l
			}
			texts[i] = append(texts[i], string(b))
		}
	}
	l.Elements, l.Binary = texts, nil
	return l
}

// Part is the inverse of [LineOf].
func (l Line) Part() (*rdb.Part, *op.Error) {
	p, rows := &rdb.Part{Type: rdb.Type(strings.ToLower(l.Type)), From: int(l.From), State: l.Stream, More: l.More}, l.Binary
	form := map[rdb.Type]string{
		rdb.List: "[element]", rdb.Set: "[member]", rdb.Sorted: "[member, score]", rdb.Hash: "[field, value]", rdb.Stream: "[id, field, value, …]",
	}[p.Type]
	for _, texts := range l.Elements {
		var row [][]byte
		for _, text := range texts {
			row = append(row, []byte(text))
		}
		rows = append(rows, row)
	}
	switch {
	case form == "":
		return nil, op.Invalid("type", "is %.40q; it must be hash, list, set, zset or stream, or be left out for a string", l.Type)
	case l.From < 0:
		return nil, op.Invalid("from", "is %d; it must be 0 or more", l.From)
	case (l.Stream != nil) != (p.Type == rdb.Stream && !l.More):
		return nil, op.Invalid("stream", "must be in the last line of a stream, and nowhere else")
	case len(rows) == 0 && l.From == 0 && l.Stream == nil:
		return nil, op.Invalid("elements", "are missing")
	}
	for i, row := range rows {
		if len(row) == 0 || !addRow(p, row) {
			return nil, op.Invalid(fmt.Sprintf("elements[%d]", i), "must be %s in a %s", form, p.Type)
		}
	}
	return p, nil
}

func addRow(p *rdb.Part, row [][]byte) (ok bool) {
	e := rdb.Element{Name: row[0]}
	switch n := len(row); {
	case p.Type == rdb.Stream:
		entry := rdb.Entry{Fields: row[1:]}
		err := entry.ID.UnmarshalText(row[0])
		p.Entries = append(p.Entries, entry)
		return err == nil && n%2 == 1
	case p.Type == rdb.Sorted && n == 2:
		score, err := strconv.ParseFloat(string(row[1]), 64)
		e.Score, ok = score, err == nil && !math.IsNaN(score)
	case p.Type == rdb.Hash && n == 2:
		e.Value, ok = row[1], true
	case p.Type == rdb.Hash && n == 3:
		e.Value = row[1]
		e.Deadline, ok = number.ParseInteger(row[2])
	default:
		ok = n == 1 && (p.Type == rdb.List || p.Type == rdb.Set)
	}
	p.Elements = append(p.Elements, e)
	return ok
}
