package recovery

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/redis/rdb"
)

// This file shows what has changed in a collection, for history.

// differenceFields are those of a collection that existed before.
type differenceFields struct {
	Length  int               `json:"length"`
	Changed int               `json:"changed"`
	Changes []elementDocument `json:"changes"` // the first ones
}

type elementDocument struct {
	Of        string   `json:"of"`
	Index     *int     `json:"index,omitempty"`
	Old       []string `json:"old,omitempty"`
	OldBase64 [][]byte `json:"old_base64,omitempty"`
	New       []string `json:"new,omitempty"`
	NewBase64 [][]byte `json:"new_base64,omitempty"`
}

func newDifferenceFields(kind rdb.Type, d *collection.Difference) *differenceFields {
	fields := &differenceFields{Length: d.Len, Changed: d.Total, Changes: []elementDocument{}}
	for _, c := range d.Changes {
		doc := elementDocument{Of: c.Of}
		doc.Old, doc.OldBase64 = rowFields(c.Old)
		doc.New, doc.NewBase64 = rowFields(c.New)
		if kind == rdb.List {
			doc.Index = &c.Index
		}
		fields.Changes = append(fields.Changes, doc)
	}
	return fields
}

// rowFields returns a row as text if all of it is UTF-8.
func rowFields(row [][]byte) (texts []string, binary [][]byte) {
	for _, b := range row {
		if !utf8.Valid(b) {
			return nil, row
		}
		texts = append(texts, string(b))
	}
	return texts, nil
}

func differenceText(kind rdb.Type, d *collection.Difference) string {
	var shown []string
	for _, c := range d.Changes[:min(len(d.Changes), shownElements)] {
		shown = append(shown, elementChangeText(kind, c))
	}
	switch more := d.Total - len(shown); {
	case d.Total == 0:
		shown = append(shown, "the same elements")
	case more > 0:
		shown = append(shown, fmt.Sprintf("and %d more", more))
	}
	return fmt.Sprintf("%s of %d: %s", kind, d.Len, strings.Join(shown, ", "))
}

func elementChangeText(kind rdb.Type, c collection.Change) string {
	switch {
	case c.Old == nil:
		return "added " + rowText(kind, c, c.New)
	case c.New == nil:
		return "removed " + rowText(kind, c, c.Old)
	case c.Of != collection.OfElement || kind == rdb.Stream:
		return "now " + rowText(kind, c, c.New)
	case kind == rdb.Sorted:
		return fmt.Sprintf("changed %s from %s to %s", quoted(c.New[0]), c.Old[1], c.New[1])
	}
	old, now := quotedApart(c.Old[len(c.Old)-1], c.New[len(c.New)-1])
	if kind == rdb.List {
		return fmt.Sprintf("changed [%d] from %s to %s", c.Index, old, now)
	}
	return fmt.Sprintf("changed %s from %s to %s", quoted(c.New[0]), old, now)
}

func rowText(kind rdb.Type, c collection.Change, row [][]byte) string {
	switch {
	case c.Of == collection.OfDeadline:
		deadline, _ := strconv.ParseInt(string(row[1]), 10, 64) // package collection has written it
		return fmt.Sprintf("deadline %s of %s", formatTime(deadline), quoted(row[0]))
	case c.Of == collection.OfGroup:
		return fmt.Sprintf("group %s at %s", quoted(row[0]), row[1])
	case c.Of == collection.OfPending:
		return fmt.Sprintf("pending %s of group %s", row[1], quoted(row[0]))
	case kind == rdb.Hash:
		return quoted(row[0]) + "=" + quoted(row[1])
	case kind == rdb.Sorted:
		return quoted(row[0]) + "=" + string(row[1])
	case kind == rdb.List:
		return fmt.Sprintf("[%d]=%s", c.Index, quoted(row[0]))
	case kind == rdb.Stream:
		return entryText(row)
	}
	return quoted(row[0])
}

func entryText(row [][]byte) string {
	text := string(row[0])
	for pair := range slices.Chunk(row[1:min(len(row), 1+2*shownElements)], 2) {
		text += " " + quoted(pair[0]) + "=" + quoted(pair[len(pair)-1])
	}
	if len(row) > 1+2*shownElements {
		text += " …"
	}
	return text
}

// shownBytes is more of a value than a line has.
const shownBytes = 256

func quoted(b []byte) string { return console.Quoted(string(b[:min(len(b), shownBytes)])) }

// quotedApart leaves out a long common beginning, which would hide the difference.
func quotedApart(old, now []byte) (string, string) {
	const context = 20 // bytes
	same := 0
	for same < len(old) && same < len(now) && old[same] == now[same] {
		same++
	}
	if same <= 2*context {
		return quoted(old), quoted(now)
	}
	from := same - context
	for from < same && !utf8.RuneStart(old[from]) {
		from++
	}
	return "…" + quoted(old[from:]), "…" + quoted(now[from:])
}
