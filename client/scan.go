package client

import (
	"context"
	"iter"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/transport/caller"
)

// Entry is a key that a scan found. Value has Bytes only with WithValues.
type Entry struct {
	Key string
	Value
	// Collection is set for a hash, list, set, sorted set or stream. It has no value.
	Collection bool
}

// pageBytes is the size of a page's keys and values past which it is not filled up.
const pageBytes = 1 << 20

// Scan ranges over the keys that start with prefix: slot by slot, and within a slot in no particular order. A key that
// exists during the whole scan is returned exactly once. It may or may not find a key that is created or removed
// meanwhile. At the level Local this holds for the state of the replicas that answer.
//
// An error is the last element. A scan survives failovers and changes of the cluster map. ctx
// limits the time of the whole scan.
func (c *Client) Scan(ctx context.Context, prefix string, opts ...ReadOption) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		for cursor := ""; ; {
			page, next, err := c.ScanPage(ctx, prefix, cursor, op.MaxKeys, opts...)
			if err != nil {
				yield(Entry{}, err)
				return
			}
			for _, e := range page {
				if !yield(e, nil) {
					return
				}
			}
			if next == "" {
				return
			}
			cursor = next
		}
	}
}

// ScanPage returns at most limit keys that start with prefix, and the cursor of the next page. limit is 1 to 1,000.
// The cursor works with any client of the cluster. The first cursor is "", and next is "" at the end. A page may have
// fewer keys than limit before the end.
func (c *Client) ScanPage(ctx context.Context, prefix, cursor string, limit int, opts ...ReadOption) (page []Entry, next string, err error) {
	at, end, invalid := c.caller.ScanRange(prefix, cursor)
	if invalid != nil {
		return nil, "", invalid
	}
	o := c.readOptions(opts)
	if err := o.level.check(); err != nil {
		return nil, "", err
	}
	size := 0
	for len(at) > 0 && (len(page) < limit || limit < 1) && size <= pageBytes {
		scan := op.Scan{Prefix: []byte(prefix), Cursor: at, Last: end, Limit: limit - len(page), Values: o.values}
		if err := scan.Check(caller.Limits); err != nil {
			return nil, "", err
		}
		res := c.caller.Scan(ctx, scan, c.options(o.level))
		if res.Err != nil {
			return nil, "", failure(res.Err)
		}
		for _, it := range res.Items {
			size += len(it.Key) + len(it.Value)
			page = append(page, Entry{string(it.Key), newResult(it).Value, !it.Found})
		}
		at = res.Next
	}
	return page, caller.CursorText(at), nil
}
