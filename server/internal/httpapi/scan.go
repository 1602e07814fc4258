package httpapi

import (
	"cmp"
	"strconv"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/text/document"
	"github.com/ringraft/ringraft/transport/caller"
)

const (
	// defaultPage is how many keys a page has for which nothing else is asked.
	defaultPage = 100
	// pageBytes is how many bytes of keys and values end a page before its limit.
	pageBytes = 1 << 20
)

// pageDocument is a page of keys. It has the cursor of the next page, if there is one.
type pageDocument struct {
	Items []scannedDocument `json:"items"`
	Next  string            `json:"next,omitempty"`
}

type scannedDocument struct {
	document.KeyField
	document.ValueField        // empty: only the key was asked for, or nothing is there
	Version             uint64 `json:"version"`
	TTL                 int64  `json:"ttl_ms,omitempty"`
}

// scan reads a page. The cursor is all that goes on from one to the next, so any node
// can serve the next one, and a change of leaders loses nothing.
func (c *call) scan() (answer, *problem) {
	limit, badLimit := c.limit()
	values, badValues := c.flag("values")
	at, last, badRange := c.scanRange()
	if p := cmp.Or(badLimit, badValues, badRange); p != nil {
		return answer{}, p
	}
	page := pageDocument{Items: []scannedDocument{}}
	// A page that is late is sent as far as it got.
	enough := time.Now().Add(c.server.cfg.RequestTimeout / 2)
	for size := 0; len(at) > 0 && len(page.Items) < limit && size < pageBytes && time.Now().Before(enough); {
		o := op.Scan{Prefix: []byte(c.query.Get("prefix")), Cursor: at, Last: last, Limit: limit - len(page.Items), Values: values}
		res := c.holdResult(c.server.cfg.Cluster.Scan(c.context(), o, c.reads))
		if res.Err != nil {
			return answer{}, failure(res.Err)
		}
		size += res.Payload()
		for _, it := range res.Items {
			page.Items = append(page.Items, newScanned(it, values))
		}
		at = res.Next
	}
	page.Next = caller.CursorText(at)
	return c.readAnswer(page)
}

func newScanned(it op.Item, values bool) scannedDocument {
	doc := scannedDocument{KeyField: document.NewKey(it.Key), Version: it.Version, TTL: it.TTL}
	if values {
		doc.ValueField = document.NewValue(it.Value)
	}
	return doc
}

func (c *call) limit() (int, *problem) {
	text := c.query.Get("limit")
	if !c.query.Has("limit") {
		return defaultPage, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > op.MaxKeys {
		return 0, badRequest("limit", "is %.64q; it lies between 1 and %d", text, op.MaxKeys)
	}
	return n, nil
}

// scanRange returns the cursor to go on from, and the last slot.
func (c *call) scanRange() (at []byte, last uint16, p *problem) {
	prefix := c.query.Get("prefix")
	if len(prefix) > op.MaxLongKey {
		return nil, 0, badRequest("prefix", "has %d bytes; the limit is %d", len(prefix), op.MaxLongKey)
	}
	at, last, err := c.server.cfg.Cluster.ScanRange(prefix, c.query.Get("cursor"))
	if err != nil {
		return nil, 0, badRequest(err.Field, "%s", err.Message)
	}
	return at, last, nil
}
