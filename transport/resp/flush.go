package resp

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/rulematch"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// flush removes all keys, or those of the selected database, page by page. Keys that are written meanwhile may remain, and so do
// those with a no-flush rule.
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
	defer func(level op.Level) { c.session.Level = level }(c.session.Level)
	c.session.Level = op.Linearizable // a replica that lags would hide keys
	node := c.session
	node.User = access.System // no prefix covers the keys of attached records
	kept, err := beginFlush(ctx, c, q, node)
	if err != nil {
		return err
	}
	err = c.each(ctx, prefix, func(keys [][]byte) error {
		keys = slices.DeleteFunc(keys, kept.has)
		if one && q.DB == 0 {
			keys = q.DB.Names(keys)
		}
		_, err := c.deleteAll(ctx, keys, c.session)
		if err == nil && one && len(kept.rules) == 0 { // under rules, media types go with their values
			_, err = c.deleteAll(ctx, mediaKeys(keys), node)
		}
		return err
	})
	if err == nil {
		err = c.flushAttached(ctx, q, node, kept)
	}
	if err == nil {
		r.OK()
	}
	return err
}

// noFlush tells which keys a flush leaves.
type noFlush struct {
	rules   []rule.Rule
	matcher *rulematch.Matcher
}

func (n noFlush) has(key []byte) bool {
	i := n.matcher.Match(key)
	return i != rulematch.None && n.rules[i].NoFlush
}

func (n noFlush) any() bool {
	return slices.ContainsFunc(n.rules, func(r rule.Rule) bool { return r.NoFlush })
}

// beginFlush records who flushes. The rules come from the meta group, since this node's map may be old.
func beginFlush(ctx context.Context, c *conn, q command.Request, node caller.Options) (noFlush, error) {
	var rules []rule.Rule
	if cluster := c.server.cfg.Cluster; cluster.Map().FeatureLevel >= op.MemoryRules {
		if !c.session.User.May(access.Scan) { // a refused flush is no event
			return noFlush{}, wire.ErrorOf(op.Forbids(op.Scan{}, c.session.User))
		}
		o := op.BeginFlush{Command: "FLUSHALL", User: cmp.Or(c.session.User.Name(), "default"), Client: c.conn.RemoteAddr().String()}
		if q.Name == "flushdb" {
			o.Command = fmt.Sprint("FLUSHDB ", int(q.DB))
		}
		if host, _, err := net.SplitHostPort(o.Client); err == nil {
			o.Client = host
		}
		res := cluster.Do(ctx, o, node)
		if res.Err != nil {
			return noFlush{}, wire.ErrorOf(res.Err)
		}
		if err := op.DecodeDetail(res.Detail, &rules); err != nil {
			return noFlush{}, err
		}
	}
	return noFlush{rules, rulematch.New(rules)}, nil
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
func (c *conn) flushAttached(ctx context.Context, q command.Request, node caller.Options, kept noFlush) error {
	u := c.session.User
	all, mayAll := q.Name == "flushall", u.Writes(nil)
	for at := op.ScanCursor(0, nil); len(at) > 0; {
		page := c.server.cfg.Cluster.Scan(ctx, op.Scan{Cursor: at, Last: op.Slots - 1, Limit: op.MaxTxnOps, Attached: true}, node)
		var txn op.Txn
		for _, it := range page.Items {
			switch kind := op.KindOf(it.Key); {
			case !kind.Has(op.OfFronts):
			case all && mayAll && !kept.any() && (kind == op.MediaKind || kind == op.DeliveryKind):
				txn.Then = append(txn.Then, op.Delete{Key: it.Key})
			case kind == op.DeliveryKind:
				res := c.ask(ctx, op.Get{Key: it.Key}, node)
				if res.Err != nil {
					return wire.ErrorOf(res.Err)
				}
				back, ok := op.RequeueOf(it.Key, res.Value)
				if db, _ := command.DBOf(back.Key); ok && (all || db == q.DB) && u.Writes(back.Key) && !kept.has(back.Key) {
					txn.Then = append(txn.Then, op.Delete{Key: it.Key})
				}
			case kind == op.MediaKind: // its name does not tell its database
			case mayAll && !kept.any() && (all || q.DB == 0) && (it.TTL == 0 || it.TTL > repeatsFor):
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
