package textfile

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// Layout says what a file of CSV does not show by itself. Only MaxRow is needed.
type Layout struct {
	Separator rune     // 0: a comma, semicolon, tab or |, or what a line such as sep=; says
	Skip      int      // lines at the top that are not looked at
	Columns   []string // names of the columns, for a file without a header
	Footer    int      // rows at the end that are left out. Empty ones do not count
	ShortRows bool     // cells that a row lacks at its end are empty
	MaxRow    int      // bytes
	Advice    string   // says how to choose other columns, if one is missing
}

// Table reads the rows of CSV.
type Table struct {
	Titles int // lines above the header that were left out, without empty ones and those for programs

	layout Layout
	header header
	before int64 // lines above the first row
	lines  *lineFeeder
}

// Row is a row of a table that has something in it.
type Row struct {
	Cells []string // one for each column
	Err   error    // instead of Cells
	Line  int64    // in which it begins, from 1
	Lines int64    // in which it ends
}

// OpenTable reads up to the header, which is the first line with all wanted columns. Each of these is a list of the names that it may have.
func OpenTable(text io.Reader, layout Layout, wanted ...[]string) (*Table, error) {
	in := bufio.NewReaderSize(text, maxTitleBytes)
	t := &Table{layout: layout, lines: &lineFeeder{in: in, limit: layout.MaxRow}}
	for t.before < int64(layout.Skip) {
		switch _, err := in.ReadSlice('\n'); {
		case err == nil:
			t.before++
		case errors.Is(err, io.EOF):
			return nil, fmt.Errorf("--skip is %d, but the file ends after %d lines", layout.Skip, t.before)
		case !errors.Is(err, bufio.ErrBufferFull):
			return nil, err
		}
	}
	top, err := in.Peek(maxTitleBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if layout.Columns != nil {
		t.header, err = namedHeader(top, layout.Separator, layout.Columns, wanted)
	} else {
		t.header, err = findHeader(top, layout, wanted)
	}
	if err != nil {
		return nil, err
	}
	for line := range bytes.Lines(top[:t.header.from]) {
		line = bytes.TrimSuffix(line, []byte("\n"))
		if len(bytes.Trim(line, " \r\""+separators)) > 0 && declaredSeparator(line) == 0 && !bytes.HasPrefix(line, []byte("#TYPE ")) {
			t.Titles++
		}
	}
	t.before += int64(bytes.Count(top[:t.header.to], []byte("\n")))
	_, err = in.Discard(t.header.to)
	return t, err
}

// Names returns the names of the columns.
func (t *Table) Names() []string { return t.header.names }

// Separator returns the character between the columns.
func (t *Table) Separator() rune { return t.header.separator }

// Column returns the first column that has one of the names, and that name. The column is -1 if there is none.
func (t *Table) Column(names ...string) (column int, name string) { return t.header.find(names...) }

// Rows ranges over the rows, once. A row that cannot be read has Err, and the next ones follow. An error of the file is the last element.
func (t *Table) Rows() iter.Seq2[Row, error] {
	return func(yield func(Row, error) bool) {
		r := newCSV(t.lines, t.header.separator, t.header.padded)
		var held []Row // they may be the footer
		for {
			row, err := t.read(r)
			switch {
			case errors.Is(err, io.EOF):
				return
			case err != nil:
				yield(row, err)
				return
			case row.Err == nil && filled(row.Cells) == 0:
				continue
			case row.Err == nil:
				row.Cells, row.Err = t.fit(row.Cells)
			}
			if held = append(held, row); len(held) > t.layout.Footer {
				if !yield(held[0], nil) {
					return
				}
				held = slices.Delete(held, 0, 1)
			}
		}
	}
}

func (t *Table) read(r *csv.Reader) (Row, error) {
	t.lines.text = reuse.Empty(t.lines.text)
	cells, err := r.Read()
	text := bytes.TrimLeft(t.lines.text, "\r\n")
	row := Row{Cells: cells, Lines: t.before + t.lines.begun}
	row.Line = row.Lines - int64(bytes.Count(bytes.TrimSuffix(text, []byte("\n")), []byte("\n")))
	switch {
	case errors.Is(err, csv.ErrBareQuote): // as in 5" disk. For all rows, LazyQuotes would let an open quote hide the following ones
		lazy := newCSV(bytes.NewReader(text), t.header.separator, t.header.padded)
		lazy.LazyQuotes = true
		row.Cells, row.Err = lazy.Read()
		for i, cell := range row.Cells {
			if inner, ok := strings.CutPrefix(cell, `="`); ok && strings.HasSuffix(inner, `"`) { // keeps Excel from dropping leading zeros
				row.Cells[i] = strings.TrimSuffix(inner, `"`)
			}
		}
	case errors.Is(err, csv.ErrQuote):
		row.Err = errors.New(`a cell begins with a quote, but does not end with one; a quote within such a cell must be written twice: ""`)
	case err != nil:
		return row, err
	}
	return row, nil
}

// filled returns the number of cells up to the last one that is not blank.
func filled(cells []string) int {
	n := len(cells)
	for n > 0 && strings.TrimSpace(strings.Trim(cells[n-1], string(rune(endOfFile)))) == "" {
		n--
	}
	return n
}

// FooterAdvice ends an error about a row that may be a total, or a remark below the table.
const FooterAdvice = "if the file ends with totals or remarks, leave them out with --footer ROWS"

// fit returns a cell for each column. Rows and header may differ in the separators at their ends.
func (t *Table) fit(cells []string) ([]string, error) {
	width, named := len(t.header.names), filled(t.header.names)
	switch {
	case filled(cells) > width:
		return nil, fmt.Errorf("the row has %d cells for %d columns; a cell with %q in it needs quotes", filled(cells), width, t.header.separator)
	case len(cells) < named && !t.layout.ShortRows:
		return nil, &ShortRowError{len(cells), named}
	}
	for len(cells) < width {
		cells = append(cells, "")
	}
	if t.header.padded {
		for i, cell := range cells {
			cells[i] = strings.TrimSpace(cell)
		}
	}
	return cells[:width], nil
}

// ShortRowError means that a row has fewer cells than there are columns.
type ShortRowError struct{ cells, columns int }

func (e *ShortRowError) Error() string {
	return fmt.Sprintf("the row has %d of %d cells; if the missing ones are empty, add --short-rows", e.cells, e.columns)
}

// lineFeeder gives a reader of CSV no more than a line at a time, so text is exactly what that has read.
// It ends a file in which a row does not end, for example because of a quote that is not closed.
type lineFeeder struct {
	in    *bufio.Reader
	limit int // of text

	text    []byte // of the row
	begun   int64  // lines
	midLine bool
}

func (f *lineFeeder) Read(b []byte) (int, error) {
	if len(f.text) > f.limit {
		return 0, longLine(f.limit)
	}
	if _, err := f.in.Peek(1); err != nil {
		return 0, err
	}
	part, _ := f.in.Peek(min(len(b), f.in.Buffered()))
	if i := bytes.IndexByte(part, '\n'); i >= 0 {
		part = part[:i+1]
	}
	if !f.midLine {
		f.begun++
	}
	f.text, f.midLine = append(f.text, part...), !bytes.HasSuffix(part, []byte("\n"))
	return f.in.Discard(copy(b, part))
}
