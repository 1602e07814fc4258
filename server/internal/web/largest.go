package web

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/transport/caller"
)

// shownLargest is how many of the largest keys an answer has.
const shownLargest = 20

// largestList has the largest keys in one part of a scan of all databases. The page merges the parts.
type largestList struct {
	Keys    []largeKey `json:"keys"` // the largest first
	Next    string     `json:"next"`
	Scanned float64    `json:"scanned"`
}

type largeKey struct {
	text          // the name in its database
	DB     int    `json:"db"`
	Type   string `json:"type"`
	Memory int64  `json:"memory"` // bytes
	TTL    int64  `json:"ttl_ms"`
}

func (d *Dashboard) largestKeys(ctx context.Context, _ *client.Client, r *http.Request) (any, error) {
	list := largestList{Keys: []largeKey{}}
	var malformed error
	next, err := d.scan(ctx, op.Scan{Sizes: true}, r.FormValue("cursor"), func(it op.Item) {
		malformed = cmp.Or(malformed, list.offer(it))
	})
	list.Next = caller.CursorText(next)
	list.Scanned = shareBefore(next)
	return list, cmp.Or(err, malformed)
}

func (l *largestList) offer(it op.Item) error {
	s, err := op.DecodeSummary(it.Value)
	if err != nil {
		return err
	}
	rank := len(l.Keys)
	for rank > 0 && l.Keys[rank-1].Memory < s.Bytes {
		rank--
	}
	if rank == shownLargest {
		return nil
	}
	db, name := database.Split(it.Key)
	l.Keys = slices.Insert(l.Keys, rank, largeKey{text: textOf(name), DB: db, Type: s.Type, Memory: s.Bytes, TTL: it.TTL})
	l.Keys = l.Keys[:min(len(l.Keys), shownLargest)]
	return nil
}
