package web

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
)

// This file reads and changes single elements of collections. A name can have megabytes, so a request identifies an element by its page
// and a digest. A write fails if that element has changed. Changes of other elements do not matter.

const (
	elementsAtOnce = 50
	// A table shows the first previewBytes of each cell, and the first previewCells of a stream's entry.
	previewBytes = 256
	previewCells = 1 + 2*100
)

// element is a row of cells: a field and its value, an index and its value, a member, a member and its score, or the ID of an entry with
// its fields and values.
type element [][]byte

func (e element) name() string { return string(e[0]) }

// answers is the condition that a command still returns the second cell for the name.
func (e element) answers(command string) client.WriteOption {
	return client.IfAnswer(string(e[1]), command, e.name())
}

func (e element) digest() string {
	sum := sha256.New()
	for _, cell := range e {
		fmt.Fprintf(sum, "%d:", len(cell))
		sum.Write(cell)
	}
	return hex.EncodeToString(sum.Sum(nil)[:16])
}

type elementLine struct {
	Digest  string    `json:"digest"`
	Cells   []excerpt `json:"cells"`
	Omitted int       `json:"omitted,omitempty"` // cells
}

// line has the cells from an index on.
func (e element) line(first int) elementLine {
	end := min(len(e), first+previewCells-min(first, 1)) // only the first line has the ID
	line := elementLine{Digest: e.digest(), Omitted: len(e) - end}
	for _, cell := range e[first:end] {
		line.Cells = append(line.Cells, excerptOf(cell, 0, previewBytes))
	}
	return line
}

// readPage returns the elements that the parameter from or find asks for.
func readPage(ctx context.Context, c collection, r *http.Request) (page, error) {
	for count := elementsAtOnce; ; count /= 7 { // 50, 7, 1: an answer with many large elements is refused
		p, err := c.page(ctx, r.FormValue("from"), r.FormValue("find"), count)
		if count == 1 || !errors.Is(err, op.ErrRefused) {
			return p, err
		}
	}
}

// shownElement reads a page again, and returns the element with the request's digest.
func shownElement(ctx context.Context, k record, r *http.Request) (collection, element, error) {
	c, err := k.as(r.FormValue("type"))
	if err != nil {
		return nil, nil, err
	}
	p, err := readPage(ctx, c, r)
	for _, e := range p.elements {
		if e.digest() == r.FormValue("digest") {
			return c, e, nil
		}
	}
	return nil, nil, cmp.Or(err, errChanged)
}

// cell answers with a page of one cell.
func cell(ctx context.Context, k record, r *http.Request) (any, error) {
	_, e, err := shownElement(ctx, k, r)
	if err != nil {
		return nil, err
	}
	cell, badCell := number(r, "cell", len(e)-1)
	offset, badOffset := number(r, "offset", len(e[cell]))
	return excerptOf(e[cell], offset, shownBytes), cmp.Or(badCell, badOffset)
}

// moreCells answers with the cells of a stream's entry that a table has left out.
func moreCells(ctx context.Context, k record, r *http.Request) (any, error) {
	_, e, err := shownElement(ctx, k, r)
	if err != nil {
		return nil, err
	}
	first, err := number(r, "cell", len(e))
	return e.line(first), err
}

// putElement replaces a page of an element's last cell. A set's member gets the name of another one only with the parameter merge.
func putElement(ctx context.Context, k record, r *http.Request, body []byte) error {
	c, e, err := shownElement(ctx, k, r)
	if err != nil {
		return err
	}
	edited, err := splice(r, e[len(e)-1], body)
	if err != nil {
		return err
	}
	if members, isSet := c.(set); isSet && r.Form.Has("merge") {
		return members.rename(ctx, e, string(edited), true)
	}
	return c.edit(ctx, e, string(edited))
}

func removeElement(ctx context.Context, k record, r *http.Request, _ []byte) error {
	c, e, err := shownElement(ctx, k, r)
	if err != nil {
		return err
	}
	return c.remove(ctx, e)
}

// addElement takes the cells as a JSON list in base64, without the index of a list and the ID of an entry.
func addElement(ctx context.Context, k record, r *http.Request, body []byte) error {
	add, err := addition(k, r.FormValue("type"), body)
	if err != nil {
		return err
	}
	// A key that has expired must not come back without its time to live.
	res, err := k.client.Do(ctx, add, client.IfPresent())
	if err == nil && res.Number == 0 && len(res.Value.Bytes) == 0 {
		return errExists
	}
	return err
}

// addition returns the command that adds the element in body.
func addition(k record, typeName string, body []byte) (client.Op, error) {
	c, err := k.as(typeName)
	if err != nil {
		return client.Op{}, err
	}
	var e element
	if json.Unmarshal(body, &e) != nil || len(e) == 0 {
		return client.Op{}, op.Invalid("body", "is not an element of a %s: send its cells as a JSON list in base64", typeName)
	}
	cells := make([]string, len(e))
	for i, cell := range e {
		cells[i] = string(cell)
	}
	return c.add(cells), nil
}
