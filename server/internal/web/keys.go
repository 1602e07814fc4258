package web

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/transport/caller"
)

// This file lists keys. Groups keep them in no order. So one request scans a bounded part of the cluster and returns the lowest names
// there, and the page merges the parts. See docs/decisions/0026-one-diagnosis.md.

const (
	// keysAtOnce is how many keys an answer has.
	keysAtOnce = 100
	// One request makes at most scansAtOnce scans of up to op.MaxKeys keys, and starts none after scanTime.
	scansAtOnce = 200
	scanTime    = time.Second
)

// keys answers with the next names of a scan, in no order.
func keys(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	page, next, err := c.ScanPage(ctx, r.FormValue("prefix"), r.FormValue("cursor"), keysAtOnce)
	doc := struct {
		Keys []text `json:"keys"`
		Next string `json:"next"`
	}{[]text{}, next}
	for _, e := range page {
		doc.Keys = append(doc.Keys, textOf([]byte(e.Key)))
	}
	return doc, err
}

// keyList describes one part of a scan.
type keyList struct {
	Keys     []keyLine    `json:"keys"`
	Before   []text       `json:"before"` // the last names on earlier pages, for the way back
	Prefixes []prefixLine `json:"prefixes"`
	Matches  int          `json:"matches"`
	Skipped  int          `json:"skipped"` // matches on earlier pages
	Next     string       `json:"next"`    // the cursor of the next part; "" at the end
	Scanned  float64      `json:"scanned"` // the share of all slots, with earlier parts
}

type keyLine struct {
	text        // the name in its database
	Type string `json:"type"` // "none" if the key has just been removed
	Size int64  `json:"size"` // bytes of a string, elements of a collection
	TTL  int64  `json:"ttl_ms"`
}

func (d *Dashboard) sortedKeys(ctx context.Context, c *client.Client, r *http.Request) (any, error) {
	s, err := newSelection(r)
	if err != nil {
		return nil, err
	}
	matching := op.Scan{Prefix: slices.Concat(database.Prefix(s.db), s.prefix)}
	next, err := d.scan(ctx, matching, r.FormValue("cursor"), func(it op.Item) { s.offer(it.Key) })
	if err != nil {
		return nil, err
	}
	list := keyList{Before: []text{}, Prefixes: s.prefixLines(), Matches: s.names.total, Skipped: s.names.skipped, Next: caller.CursorText(next), Scanned: shareBefore(next)}
	for _, e := range s.names.before {
		list.Before = append(list.Before, textOf(e.name))
	}
	list.Keys, err = describeAll(ctx, c, s.db, s.names.page)
	return list, err
}

// shareBefore returns the share of all slots that lie before a cursor.
func shareBefore(cursor []byte) float64 {
	slot, _, end := op.SplitCursor(cursor)
	if end != nil {
		return 1
	}
	return float64(slot) / op.Slots
}

// scan offers the items of one part. It avoids client.ScanPage, which goes through the whole cluster for a rare prefix.
func (d *Dashboard) scan(ctx context.Context, o op.Scan, cursor string, offer func(op.Item)) (next []byte, err error) {
	var invalid *op.Error
	o.Cursor, o.Last, invalid = d.cfg.Cluster.ScanRange(string(o.Prefix), cursor)
	if invalid != nil {
		return nil, invalid
	}
	o.Limit = op.MaxKeys
	for n, start := 0, time.Now(); len(o.Cursor) > 0 && n < d.scans && time.Since(start) < scanTime; n++ {
		res := d.cfg.Cluster.Scan(ctx, o, caller.Options{User: access.In(ctx), Level: op.Fresh})
		if res.Err != nil {
			return nil, res.Err
		}
		for _, it := range res.Items {
			offer(it)
		}
		o.Cursor = res.Next
	}
	return o.Cursor, nil
}

// describeAll asks for all names at once. There are at most keysAtOnce.
func describeAll(ctx context.Context, c *client.Client, db int, names []entry[struct{}]) ([]keyLine, error) {
	lines, errs := make([]keyLine, len(names)), make([]error, len(names))
	tasks.InParallel(names, func(i int, e entry[struct{}]) {
		name := e.name
		s, err := record{c, string(database.Key(db, name))}.summary(ctx)
		if errors.Is(err, op.ErrNotFound) || errors.Is(err, op.ErrConflict) { // removed, or replaced by another type
			s, err = summary{kind: "none"}, nil
		}
		lines[i], errs[i] = keyLine{textOf(name), s.kind, s.size, s.ttl}, err
	})
	return lines, cmp.Or(errs...)
}
