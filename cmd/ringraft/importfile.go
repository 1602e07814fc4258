package main

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/ringraft/ringraft/internal/textfile"
	"github.com/ringraft/ringraft/op"
)

// fileEntry is a part of a file to import: a pair, an error, or neither.
type fileEntry struct {
	numberedPair
	err   error // why it cannot be stored
	lines int64 // how many lines of the file have no later entry
}

// jsonEntries ranges over the JSON objects of a text. An error of the whole file is the last element.
func jsonEntries(text io.Reader) iter.Seq2[fileEntry, error] {
	return func(yield func(fileEntry, error) bool) {
		for object, err := range textfile.Objects(text, maxLine) {
			e := fileEntry{numberedPair: numberedPair{line: object.Line}, err: object.Err, lines: object.Lines}
			if len(bytes.TrimSpace(object.Text)) > 0 {
				e.pair, e.err = parsePair(object.Text)
			}
			if e.err != nil && object.Lines > object.Line {
				e.err = fmt.Errorf("%w (the object ends in line %d)", e.err, object.Lines)
			}
			if !yield(e, wrapf(err, "reading line %d", object.Line)) {
				return
			}
		}
	}
}

// csvEntries is jsonEntries for CSV.
func csvEntries(text io.Reader, layout textfile.Layout, ignoreOthers bool, note func(string)) iter.Seq2[fileEntry, error] {
	return func(yield func(fileEntry, error) bool) {
		table, err := textfile.OpenTable(text, layout, []string{"key", "key_base64"}, []string{"value", "value_base64"})
		var fields []string
		if err == nil {
			fields, err = pairFields(table.Names(), ignoreOthers)
		}
		if err != nil {
			yield(fileEntry{}, err)
			return
		}
		if table.Titles > 0 {
			note(fmt.Sprintf("lines above the header, which are left out: %d", table.Titles))
		}
		for row, err := range table.Rows() {
			e := fileEntry{numberedPair: numberedPair{line: row.Line}, err: row.Err, lines: row.Lines}
			if err == nil && row.Err == nil {
				e.pair, e.err = pairOfRow(fields, row.Cells)
			}
			if errors.As(e.err, new(*textfile.ShortRowError)) {
				e.err = fmt.Errorf("%w; %s", e.err, textfile.FooterAdvice)
			}
			if !yield(e, wrapf(err, "reading line %d", row.Line)) {
				return
			}
		}
	}
}

// ignoredColumn is the field of a column that is not read.
const ignoredColumn = "-"

// pairFields returns the field of a pair for each column, or "" for one without a name. Another name may be a misspelt ttl, so it needs consent.
func pairFields(columns []string, ignoreOthers bool) ([]string, error) {
	known := []string{"", "key", "key_base64", "value", "value_base64", "ttl", "media_type"}
	var fields []string
	for _, column := range columns {
		i := slices.IndexFunc(known, func(name string) bool { return textfile.SameName(column, name) })
		switch {
		case i <= 0 && ignoreOthers:
			fields = append(fields, ignoredColumn)
			continue
		case i < 0:
			return nil, op.Invalid("file", "has the column %.64q; the columns may be %s, and --ignore-other-columns leaves out the rest", column, strings.Join(known[1:], ", "))
		case i > 0 && slices.Contains(fields, known[i]):
			return nil, op.Invalid("file", "has the column %s twice", known[i])
		}
		fields = append(fields, known[i])
	}
	return fields, nil
}

func pairOfRow(fields, cells []string) (pair, error) {
	var l pairLine
	for i, cell := range cells {
		var err error
		switch field := fields[i]; {
		case field == ignoredColumn:
		case !utf8.ValidString(cell):
			return pair{}, op.Invalid(cmp.Or(field, "row"), "is not UTF-8; %s", textfile.EncodingAdvice)
		case field == "" && strings.TrimSpace(cell) != "":
			return pair{}, op.Invalid("row", "has %.64q in a column without a name", cell)
		case cell == "" && (field != "value" && field != "value_base64"):
		case field == "key":
			l.Key = &cell
		case field == "value":
			l.Value = &cell
		case field == "key_base64":
			l.KeyBase64, err = base64.StdEncoding.DecodeString(cell)
		case field == "value_base64":
			l.ValueBase64, err = base64.StdEncoding.DecodeString(cell)
		case field == "ttl":
			l.TTL = strings.TrimSpace(cell)
		case field == "media_type":
			l.MediaType = cell
		}
		if err != nil {
			return pair{}, op.Invalid(fields[i], "is %.64q, which is not standard base64", cell)
		}
	}
	if l.Value != nil && l.ValueBase64 != nil { // a file with both columns fills one of them
		if len(l.ValueBase64) == 0 {
			l.ValueBase64 = nil
		} else if *l.Value == "" {
			l.Value = nil
		}
	}
	return l.pair()
}
