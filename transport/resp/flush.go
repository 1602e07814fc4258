package resp

import (
	"context"
	"strings"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// flush removes all keys, or those of the selected database, page by page. Keys that are written meanwhile may remain.
func flush(c *conn, q query, r *wire.Reply) error {
	if !isFlushMode(q.args) {
		return wire.ErrSyntax
	}
	ctx, cancel := c.within(10 * c.server.cfg.CommandTimeout)
	defer cancel()
	prefix, one := q.db.prefix(), q.name == "flushdb"
	if !one {
		prefix = nil
	}
	node := c.server.newHelper(access.System) // no prefix covers the keys of attached records
	node.session.Seen = c.session.Seen
	err := c.each(ctx, prefix, func(keys [][]byte) error {
		if one && q.db == 0 {
			keys = q.db.names(keys)
		}
		_, err := c.deleteAll(ctx, keys)
		if err == nil && one {
			_, err = node.deleteAll(ctx, mediaKeys(keys))
		}
		return err
	})
	if err == nil {
		err = node.flushAttached(ctx, q, c.session.User)
	}
	if err == nil {
		r.OK()
	}
	return err
}

// isFlushMode reports whether the arguments are SYNC, ASYNC or nothing.
func isFlushMode(args [][]byte) bool {
	return len(args) == 0 || len(args) == 1 && (strings.EqualFold(string(args[0]), "sync") || strings.EqualFold(string(args[0]), "async"))
}

func mediaKeys(keys [][]byte) (media [][]byte) {
	for _, key := range keys {
		media = append(media, op.MediaKey(key))
	}
	return media
}

// repeatsFor is how long answers to idempotency keys remain after a flush, in ms. So a request that
// is repeated meanwhile is not applied twice.
const repeatsFor = 60_000

// flushAttached removes what the fronts keep beside the keys. Locks and rate limits are no keys, so they stay.
func (c *conn) flushAttached(ctx context.Context, q query, u *access.User) error {
	all, mayAll := q.name == "flushall", u.Writes(nil)
	for at := op.ScanCursor(0, nil); len(at) > 0; {
		page := c.scan(ctx, op.Scan{Cursor: at, Last: op.Slots - 1, Limit: op.MaxTxnOps, Attached: true})
		var txn op.Txn
		for _, it := range page.Items {
			switch kind := op.KindOf(it.Key); {
			case !kind.Has(op.OfFronts):
			case all && mayAll && (kind == op.MediaKind || kind == op.DeliveryKind):
				txn.Then = append(txn.Then, op.Delete{Key: it.Key})
			case kind == op.DeliveryKind:
				res := c.do(ctx, op.Get{Key: it.Key})
				if res.Err != nil {
					return wire.ErrorOf(res.Err)
				}
				back, ok := op.RequeueOf(it.Key, res.Value)
				if db, _ := databaseOf(back.Key); ok && (all || db == q.db) && u.Writes(back.Key) {
					txn.Then = append(txn.Then, op.Delete{Key: it.Key})
				}
			case kind == op.MediaKind: // its name does not tell its database
			case mayAll && (all || q.db == 0) && (it.TTL == 0 || it.TTL > repeatsFor):
				txn.Then = append(txn.Then, op.Expire{Key: it.Key, TTL: repeatsFor})
			}
		}
		if page.Err == nil && len(txn.Then) > 0 {
			page.Err = c.do(ctx, txn).Err
		}
		if page.Err != nil {
			return wire.ErrorOf(page.Err)
		}
		at = page.Next
	}
	return nil
}
