package recordfile

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/datatype"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/internal/redis/rdb"
)

// Line is a part of a collection in JSON. A part of a long string has only From and More. Each element is a list of strings:
//
//	list, set   the element
//	hash        field and value, and perhaps the field's deadline in ms since the Unix epoch
//	zset        member and score
//	stream      id, then fields and values in turn
type Line struct {
	Type     string           `json:"type,omitempty"`
	From     int64            `json:"from,omitempty" null:"refused"` // elements in earlier lines of the key, or the position in a string
	Elements [][]string       `json:"elements,omitempty"`
	Binary   [][][]byte       `json:"elements_base64,omitempty"` // instead, if a string is not UTF-8
	Stream   *rdb.StreamState `json:"stream,omitempty"`
	More     bool             `json:"more,omitempty"`
}

// LineOf returns the line of a part.
func LineOf(p *rdb.Part) Line {
	l := Line{Type: string(p.Type), From: int64(p.From), Stream: p.State, More: p.More}
	shape := datatype.ByName(p.Type).Element
	for _, e := range p.Elements {
		row := [][]byte{e.Name}
		switch {
		case shape == datatype.Scored:
			row = append(row, number.AppendScore(nil, e.Score))
		case e.Deadline != 0:
			row = append(row, e.Value, strconv.AppendInt(nil, e.Deadline, 10))
		case shape == datatype.Field:
			row = append(row, e.Value)
		}
		l.Binary = append(l.Binary, row)
	}
	for _, e := range p.Entries {
		l.Binary = append(l.Binary, append([][]byte{[]byte(e.ID.String())}, e.Fields...))
	}
	if p.Size() > op.MaxValueLimit { // with escapes, it could exceed MaxLine
		return l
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
	p := &rdb.Part{Type: rdb.Type(strings.ToLower(l.Type)), From: int(l.From), State: l.Stream, More: l.More}
	shape := datatype.ByName(p.Type).Element
	rows := l.Binary
	for _, texts := range l.Elements {
		var row [][]byte
		for _, text := range texts {
			row = append(row, []byte(text))
		}
		rows = append(rows, row)
	}
	switch {
	case shape == datatype.Opaque:
		return nil, op.Invalid("type", "is %.40q; it must be one of %s, or be left out for a string", l.Type, strings.Join(datatype.Listable(), ", "))
	case l.From < 0:
		return nil, op.Invalid("from", "is %d; it must be 0 or more", l.From)
	case (l.Stream != nil) != (shape == datatype.Entry && !l.More):
		return nil, op.Invalid("stream", "must be in the last line of a stream, and nowhere else")
	case len(rows) == 0 && l.From == 0 && l.Stream == nil:
		return nil, op.Invalid("elements", "are missing")
	}
	for i, row := range rows {
		if len(row) == 0 || !addRow(p, shape, row) {
			return nil, op.Invalid(fmt.Sprintf("elements[%d]", i), "must be %s in a %s", formOf(shape), p.Type)
		}
	}
	return p, nil
}

func formOf(shape datatype.Shape) string {
	switch shape {
	case datatype.Field:
		return "[field, value]"
	case datatype.Scored:
		return "[member, score]"
	case datatype.Entry:
		return "[id, field, value, …]"
	}
	return "[element]"
}

func addRow(p *rdb.Part, shape datatype.Shape, row [][]byte) (ok bool) {
	e := rdb.Element{Name: row[0]}
	switch n := len(row); {
	case shape == datatype.Entry:
		entry := rdb.Entry{Fields: row[1:]}
		err := entry.ID.UnmarshalText(row[0])
		p.Entries = append(p.Entries, entry)
		return err == nil && n%2 == 1
	case shape == datatype.Scored && n == 2:
		score, err := strconv.ParseFloat(string(row[1]), 64)
		e.Score, ok = score, err == nil && !math.IsNaN(score)
	case shape == datatype.Field && n == 2:
		e.Value, ok = row[1], true
	case shape == datatype.Field && n == 3:
		e.Value = row[1]
		e.Deadline, ok = number.ParseInteger(row[2])
	default:
		ok = n == 1 && shape == datatype.Single
	}
	p.Elements = append(p.Elements, e)
	return ok
}
