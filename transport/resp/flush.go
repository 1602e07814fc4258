package resp

import (
	"context"
	"strings"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// flush removes all keys, or those of the selected database, page by page. Keys that are written meanwhile may remain.
func flush(c *conn, q command.Request, r *wire.Reply) error {
	if !isFlushMode(q.Args) {
		return wire.ErrSyntax
	}
	ctx, cancel := c.within(10 * c.server.cfg.CommandTimeout)
	defer cancel()
	prefix, one := q.DB.Prefix(), q.Name == "flushdb"
	if !one {
		prefix = nil
	}
	node := c.session
	node.User = access.System // no prefix covers the keys of attached records
	err := c.each(ctx, prefix, func(keys [][]byte) error {
		if one && q.DB == 0 {
			keys = q.DB.Names(keys)
		}
		_, err := c.deleteAll(ctx, keys, c.session)
		if err == nil && one {
			_, err = c.deleteAll(ctx, mediaKeys(keys), node)
		}
		return err
	})
	if err == nil {
		err = c.flushAttached(ctx, q, node)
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
func (c *conn) flushAttached(ctx context.Context, q command.Request, node caller.Options) error {
	u := c.session.User
	all, mayAll := q.Name == "flushall", u.Writes(nil)
	for at := op.ScanCursor(0, nil); len(at) > 0; {
		page := c.server.cfg.Cluster.Scan(ctx, op.Scan{Cursor: at, Last: op.Slots - 1, Limit: op.MaxTxnOps, Attached: true}, node)
		var txn op.Txn
		for _, it := range page.Items {
			switch kind := op.KindOf(it.Key); {
			case !kind.Has(op.OfFronts):
			case all && mayAll && (kind == op.MediaKind || kind == op.DeliveryKind):
				txn.Then = append(txn.Then, op.Delete{Key: it.Key})
			case kind == op.DeliveryKind:
				res := c.ask(ctx, op.Get{Key: it.Key}, node)
				if res.Err != nil {
					return wire.ErrorOf(res.Err)
				}
				back, ok := op.RequeueOf(it.Key, res.Value)
				if db, _ := command.DBOf(back.Key); ok && (all || db == q.DB) && u.Writes(back.Key) {
					txn.Then = append(txn.Then, op.Delete{Key: it.Key})
				}
			case kind == op.MediaKind: // its name does not tell its database
			case mayAll && (all || q.DB == 0) && (it.TTL == 0 || it.TTL > repeatsFor):
				txn.Then = append(txn.Then, op.Expire{Key: it.Key, TTL: repeatsFor})
			}
		}
		if page.Err == nil && len(txn.Then) > 0 {
			page.Err = c.ask(ctx, txn, node).Err
		}
		if page.Err != nil {
			return wire.ErrorOf(page.Err)
		}
		at = page.Next
	}
	return nil
}
