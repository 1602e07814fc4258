package collection

import (
	"github.com/ringraft/ringraft/internal/redis/datatype"
	"github.com/ringraft/ringraft/internal/redis/number"
)

// anyVerbs are the commands for whichever collection there is.
func anyVerbs() []verb[anyCollection] {
	return []verb[anyCollection]{{"any|page", reads, 2, 2, parseContents}}
}

// parseContents reads a page of the elements: those behind a cursor, or the first ones. The answer is a list of the type, the cursor of
// the next page or null, and the elements. Those of hashes, sorted sets and streams are lists, too: the name, and what it has.
//
// A page looks at so many elements, and ends after about answerSize bytes. It can have fewer, since fields of hashes end.
func parseContents(args [][]byte) (do[anyCollection], error) {
	limit, ok := number.ParseInteger(args[1])
	if !ok || limit < 1 || limit > maxPage {
		return nil, ErrTooMany
	}
	return func(c anyCollection) {
		c.readExpanded(func() { c.contents(args[0], int(limit)) })
	}, nil
}

// contents takes the key of a pair as the cursor, without its letter. So nothing is left out if others change the collection meanwhile.
func (c anyCollection) contents(cursor []byte, limit int) {
	letter := datatype.ByTag(byte(c.Type)).Pairs
	if letter == 0 {
		c.Answer = Answer{Shape: Nested}
		return
	}
	from, found := c.Rank(append([]byte{letter}, cursor...))
	if found {
		from++
	}
	var elements nested
	var last, next []byte
	looked, n := 0, 0
	for key, value := range c.Range(from, c.Len()) {
		if len(key) == 0 || key[0] != letter {
			break
		}
		if looked == limit || len(elements) > answerSize {
			next = last
			break
		}
		looked++
		last = key[1:]
		if c.Type == Hash && c.hash().ending() > 0 && c.hash().hasEnded(key[elementHead:]) {
			continue
		}
		n++
		c.appendElement(&elements, key, value)
	}
	var page nested
	page.list(3)
	page.name(c.Type.String())
	if next == nil {
		page.null()
	} else {
		page.text(next)
	}
	page.list(n)
	page.parts(elements)
	c.nested(page)
}

// Contents returns the parts of the answer to any|page. next is nil at the end.
func Contents(answer []byte) (kind string, next []byte, elements []any) {
	page, _ := Lists(answer).([]any)
	if len(page) != 3 {
		return "", nil, nil
	}
	name, _ := page[0].([]byte)
	next, _ = page[1].([]byte)
	elements, _ = page[2].([]any)
	return string(name), next, elements
}

// appendElement appends what a pair of the collection has.
func (c anyCollection) appendElement(n *nested, key, value []byte) {
	switch c.Type {
	case Hash:
		n.list(2)
		n.text(key[elementHead:])
		n.text(value)
	case Set:
		n.text(key[elementHead:])
	case Sorted:
		n.list(2)
		n.text(key[scoredHead:])
		n.text(appendScore(scoreOf(key[1:])))
	case List:
		n.text(value)
	case Stream:
		c.stream().appendEntry(n, idAt(key[1:]), value)
	}
}
