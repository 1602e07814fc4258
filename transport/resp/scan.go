package resp

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/number"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/glob"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// A cursor is a position in an order of all keys. This order never changes, and all nodes know it:
// by slot, and within a slot by a hash of the key. So a node stores nothing for a scan, and any
// node can continue it. A scan finds every key that exists all the time.
const (
	offsetBits = 51 // bits of the cursor for the hash; the slot is above them, and the sign bit is 0
	maxOffset  = 1<<offsetBits - 1
	// maxPart is how many keys of a slot are returned at once, unless the client asks for more.
	// Finding them means looking at all keys of the slot.
	maxPart = op.MaxKeys
	// maxPages is how many pages a SCAN reads, at most, to find enough keys. A page covers several
	// slots.
	maxPages = 128
)

// cursor is a position between two keys: a slot, and the lowest hash of the remaining keys in it. 0
// is the start or the end.
type cursor uint64

// cursorAt returns the cursor at an offset in a slot. The slot after the last one is the end.
func cursorAt(slot uint16, offset uint64) cursor {
	return cursor(slot%op.Slots)<<offsetBits | cursor(offset)
}

func (c cursor) slot() uint16   { return uint16(c >> offsetBits) }
func (c cursor) offset() uint64 { return uint64(c & maxOffset) }

// page returns about count keys after a cursor, and the next cursor. There may be no keys.
func (c *conn) page(ctx context.Context, prefix []byte, at cursor, count int) (keys [][]byte, next cursor, err error) {
	if at.offset() == 0 {
		res := c.scan(ctx, op.Scan{Prefix: prefix, Cursor: op.ScanCursor(at.slot(), nil), Last: op.Slots - 1, Limit: min(max(count, 1), op.MaxKeys)})
		if res.Err != nil {
			return nil, at, wire.ErrorOf(res.Err)
		}
		if len(res.Next) == 0 {
			return keysOf(res.Items, op.Slots), 0, nil
		}
		slot, within, bad := op.SplitCursor(res.Next)
		if bad != nil {
			return nil, at, wire.ErrorOf(bad)
		}
		if len(within) == 0 || slot > at.slot() {
			return keysOf(res.Items, slot), cursorAt(slot, 0), nil
		}
	}
	return c.part(ctx, prefix, at, max(count, maxPart))
}

func (c *conn) scan(ctx context.Context, o op.Scan) op.Result {
	if ctx.Err() != nil {
		return op.Fail(errOverdue())
	}
	return c.server.cfg.Cluster.Scan(ctx, o, c.session)
}

// keysOf returns the keys in items whose slots are before end.
func keysOf(items []op.Item, end uint16) [][]byte {
	var keys [][]byte
	for _, it := range items {
		if op.SlotOf(it.Key) < end {
			keys = append(keys, it.Key)
		}
	}
	return keys
}

// hashed is a key with its position in its slot.
type hashed struct {
	offset uint64
	key    []byte
}

// part returns about count keys of one slot, from a cursor on: those with the lowest offsets. Keys
// with the same offset stay together.
func (c *conn) part(ctx context.Context, prefix []byte, at cursor, count int) (keys [][]byte, next cursor, err error) {
	var found []hashed
	memory := c.newPart()
	defer memory.Set(0)
	next = cursorAt(at.slot()+1, 0)
	cut := uint64(math.MaxUint64) // the lowest offset of the keys that must wait
	for from := op.ScanCursor(at.slot(), nil); len(from) > 0; {
		res := c.scan(ctx, op.Scan{Prefix: prefix, Cursor: from, Last: at.slot(), Limit: op.MaxKeys})
		if res.Err != nil {
			return nil, at, wire.ErrorOf(res.Err)
		}
		for _, it := range res.Items {
			if offset := xxhash.Sum64(it.Key) & maxOffset; offset >= at.offset() && offset < cut {
				found = append(found, hashed{offset, it.Key})
			}
		}
		memory.Set(sizeOf(found))
		if from = res.Next; len(from) > 0 && len(found) <= 2*count {
			continue
		}
		slices.SortFunc(found, func(a, b hashed) int { return cmp.Compare(a.offset, b.offset) })
		for n := count; n < len(found); n++ {
			if found[n].offset != found[n-1].offset {
				cut = found[n].offset
				found, next = found[:n], cursorAt(at.slot(), cut)
				break
			}
		}
	}
	for _, h := range found {
		keys = append(keys, h.key)
	}
	return keys, next, nil
}

func sizeOf(found []hashed) (n int) {
	for i := range found {
		n += len(found[i].key) + wire.ArgCost
	}
	return n
}

// scanOptions are the options of SCAN.
type scanOptions struct {
	pattern *glob.Pattern // nil: all keys
	prefix  []byte        // the text with which every match begins
	count   int
	kind    string // the type; empty: all
	nothing bool   // no key can match
}

func parseScan(args [][]byte) (o scanOptions, err error) {
	o.count = 10
	for ; len(args) > 0; args = args[2:] {
		if len(args) == 1 {
			return o, wire.ErrSyntax
		}
		switch strings.ToUpper(string(args[0])) {
		case "MATCH":
			o.pattern, o.prefix = glob.Compile(args[1]), glob.LiteralPrefix(args[1])
			o.nothing = o.nothing || o.pattern.Never
		case "TYPE":
			o.kind = strings.ToLower(string(args[1]))
		case "COUNT":
			n, ok := number.ParseInteger(args[1])
			switch {
			case !ok:
				return o, wire.ErrNotInteger
			case n < 1:
				return o, wire.ErrSyntax
			}
			o.count = int(min(n, 10*op.MaxKeys))
		default:
			return o, wire.ErrSyntax
		}
	}
	return o, nil
}

func (o *scanOptions) want(key []byte) bool {
	return o.pattern == nil || o.pattern.Match(key)
}

func scan(c *conn, q command.Request, r *wire.Reply) error {
	n, err := strconv.ParseUint(string(q.Args[0]), 10, 64)
	if err != nil {
		return wire.Error("ERR invalid cursor")
	}
	o, err := parseScan(q.Args[1:])
	if err != nil {
		return err
	}
	ctx, cancel := c.limited()
	defer cancel()
	wanted := c.gather()
	defer wanted.Memory.Set(0)
	o.prefix = q.DB.Under(o.prefix)
	at, seen := cursor(min(n, math.MaxInt64)), 0
	if o.nothing {
		at, o.count = 0, 0
	}
	for pages := 0; pages < maxPages && seen < o.count; pages++ {
		keys, next, err := c.page(ctx, o.prefix, at, o.count-seen)
		if err != nil {
			return err
		}
		seen += len(keys)
		if o.kind != "" {
			if keys, err = c.ofType(ctx, keys, o.kind); err != nil {
				return err
			}
		}
		wanted.Add(q.DB.Names(keys), o.want)
		if at = next; at == 0 {
			break
		}
	}
	r.Array(2)
	r.Text(strconv.FormatUint(uint64(at), 10))
	r.Gathered(wanted)
	return nil
}

// ofType returns the keys whose values have a type.
func (c *conn) ofType(ctx context.Context, keys [][]byte, kind string) (found [][]byte, err error) {
	err = c.stats(ctx, keys, func(key []byte, res op.Result) {
		if res.Found && command.TypeOf(res) == kind {
			found = append(found, key)
		}
	})
	return found, err
}

// each calls f with all keys that have a prefix, page by page.
func (c *conn) each(ctx context.Context, prefix []byte, f func(keys [][]byte) error) error {
	for at := cursor(0); ; {
		keys, next, err := c.page(ctx, prefix, at, op.MaxKeys)
		if err == nil && len(keys) > 0 {
			err = f(keys)
		}
		if err != nil || next == 0 {
			return err
		}
		at = next
	}
}

func keys(c *conn, q command.Request, r *wire.Reply) error {
	ctx, cancel := c.limited()
	defer cancel()
	pattern := glob.Compile(q.Args[0])
	wanted := c.gather()
	defer wanted.Memory.Set(0)
	if !pattern.Never {
		if err := c.each(ctx, q.DB.Under(glob.LiteralPrefix(q.Args[0])), func(keys [][]byte) error {
			if wanted.Add(q.DB.Names(keys), pattern.Match); wanted.Over {
				return wire.LongAnswer(wanted.Most)
			}
			return nil
		}); err != nil {
			return err
		}
	}
	r.Gathered(wanted)
	return nil
}

// randomKey answers with one of the first keys after a random slot.
func randomKey(c *conn, q command.Request, r *wire.Reply) error {
	const choice = 64
	ctx, cancel := c.limited()
	defer cancel()
	for _, at := range []cursor{cursorAt(uint16(rand.N(op.Slots)), 0), 0} {
		for {
			keys, next, err := c.page(ctx, q.DB.Prefix(), at, choice)
			if err != nil {
				return err
			}
			if names := q.DB.Names(keys); len(names) > 0 {
				r.Bulk(names[rand.N(len(names))])
				return nil
			}
			if at = next; at == 0 {
				break
			}
		}
	}
	r.Null()
	return nil
}
