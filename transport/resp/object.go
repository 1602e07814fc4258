package resp

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/admin"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// recordCost is the cost of a record in logical bytes, without its key and value.
const recordCost = 64

func objectCommands() []subcommand {
	return []subcommand{
		{name: "encoding", arity: 3},
		{name: "refcount", arity: 3},
		{name: "idletime", arity: 3},
		{"freq", 3, objectFreq},
	}
}

// opObject returns the operation of the subcommands that have no handler.
func opObject(q command.Request) (op.Op, command.Render, error) {
	sub := strings.ToLower(wire.Excerpt(q.Args[0]))
	if len(q.Args) != 2 || !slices.Contains([]string{"encoding", "refcount", "idletime"}, sub) {
		return nil, nil, nil
	}
	return op.Get{Key: q.Args[1], Inspect: true}, func(r *wire.Reply, res op.Result) {
		switch {
		case res.Err != nil:
			r.Fail(string(wire.ErrorOf(res.Err)))
		case !res.Found:
			r.Null()
		case sub == "encoding":
			r.Text(encodingOf(res))
		default:
			r.Flag(sub == "refcount")
		}
	}, nil
}

// encodingOf returns the encoding that Redis would use, or at least one of the same type.
func encodingOf(res op.Result) string {
	value := res.Value
	if res.Number == op.InspectedTree {
		rec := op.Record{Value: value, Tree: true}
		kind := op.TypeOf(rec)
		if op.IsSmall(rec) && kind != "stream" {
			return "listpack"
		}
		return map[string]string{"stream": kind, "hash": "hashtable", "set": "hashtable", "zset": "skiplist", "list": "quicklist", "string": "raw"}[kind]
	}
	if _, ok := number.ParseInteger(value); ok {
		return "int"
	}
	if len(value) <= 44 {
		return "embstr"
	}
	return "raw"
}

// memoryUsage returns what a key takes of maxmemory. That is counted, so SAMPLES makes no difference.
func memoryUsage(c *conn, q command.Request, r *wire.Reply) error {
	for option := range slices.Chunk(q.Args[2:], 2) {
		if len(option) < 2 || !strings.EqualFold(string(option[0]), "samples") {
			return wire.ErrSyntax
		}
		samples, ok := number.ParseInteger(option[1])
		if !ok {
			return wire.ErrNotInteger
		}
		if samples < 0 {
			return wire.ErrSyntax
		}
	}
	ctx, cancel := c.limited()
	defer cancel()
	res := c.do(ctx, op.Stat{Key: q.Args[1]})
	if res.Found {
		r.Integer(int64(len(q.Args[1])) + res.Number + recordCost)
	} else {
		r.Null()
	}
	return wire.ResultError(res)
}

func memoryCommands() []subcommand {
	return []subcommand{
		{"usage", -3, memoryUsage},
		{"stats", 2, ofAdmin(admin.MemoryStats)},
		{"doctor", 2, func(_ *conn, _ command.Request, r *wire.Reply) error { r.Verbatim("Nothing to say."); return nil }},
	}
}

func dbSize(c *conn, q command.Request, r *wire.Reply) error {
	n, err := c.countNames(q.DB)
	r.Integer(n)
	return err
}
