package resp

import (
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/glob"
	"github.com/ringraft/ringraft/transport/resp/internal/keyspace"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// SCAN, KEYS and RANDOMKEY. Package keyspace has the cursors and pages.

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
			o.pattern, o.prefix = glob.CompileForKeys(args[1]), glob.LiteralPrefix(args[1])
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
	scanner, err := newScanner(c, q.DB)
	if err != nil {
		return err
	}
	add := func(keys [][]byte) (err error) {
		if o.kind != "" {
			keys, err = scanner.OfType(ctx, keys, o.kind)
		}
		wanted.Add(q.DB.Names(keys), o.want)
		return err
	}
	var next keyspace.Cursor
	if !o.nothing {
		next, err = scanner.Next(ctx, q.DB.Under(o.prefix), keyspace.CursorOf(n), o.count, add)
	}
	if err != nil {
		return err
	}
	r.Array(2)
	r.Text(strconv.FormatUint(uint64(next), 10))
	r.Gathered(wanted)
	return nil
}

func keys(c *conn, q command.Request, r *wire.Reply) error {
	ctx, cancel := c.limited()
	defer cancel()
	scanner, err := newScanner(c, q.DB)
	if err != nil {
		return err
	}
	pattern := glob.CompileForKeys(q.Args[0])
	wanted := c.gather()
	defer wanted.Memory.Set(0)
	if !pattern.Never {
		if err := scanner.Each(ctx, q.DB.Under(glob.LiteralPrefix(q.Args[0])), func(keys [][]byte) error {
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
	scanner, err := newScanner(c, q.DB)
	if err != nil {
		return err
	}
	for _, at := range []keyspace.Cursor{keyspace.StartOf(uint16(rand.N(op.Slots))), 0} {
		for {
			keys, next, err := scanner.Page(ctx, q.DB.Prefix(), at, choice)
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
