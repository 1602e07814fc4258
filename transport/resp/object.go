package resp

import (
	"runtime"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/number"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// recordCost is the cost of a record in logical bytes, without its key and value.
const recordCost = 64

func objectCommands() []subcommand {
	return []subcommand{
		{"encoding", 3, objectOf(func(r *wire.Reply, res op.Result) { r.Text(encodingOf(res)) })},
		{"refcount", 3, objectOf(func(r *wire.Reply, _ op.Result) { r.Integer(1) })},
		{"idletime", 3, objectOf(func(r *wire.Reply, _ op.Result) { r.Integer(0) })},
		{"freq", 3, failWith("ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.")},
	}
}

// objectOf answers with what tell returns for the record at the key. The answer is null if there is
// none.
func objectOf(tell func(r *wire.Reply, res op.Result)) handler {
	return func(c *conn, q command.Request, r *wire.Reply) error {
		return c.found(op.Get{Key: q.Args[1], Inspect: true}, r, func(res op.Result) { tell(r, res) })
	}
}

// found executes o. If there is a record at its key, tell writes the answer.
func (c *conn) found(o op.Routed, r *wire.Reply, tell func(op.Result)) error {
	ctx, cancel := c.limited()
	defer cancel()
	res := c.do(ctx, o)
	switch {
	case res.Err != nil:
		return wire.ErrorOf(res.Err)
	case !res.Found:
		r.Null()
	default:
		tell(res)
	}
	return nil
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
		return map[string]string{"stream": kind, "hash": "hashtable", "set": "hashtable", "zset": "skiplist", "list": "quicklist"}[kind]
	}
	if _, ok := number.ParseInteger(value); ok {
		return "int"
	}
	if len(value) <= 44 {
		return "embstr"
	}
	return "raw"
}

// memoryStats has those fields of Redis that mean something for this node.
func memoryStats(c *conn, _ command.Request, r *wire.Reply) error {
	here, err := c.replicasHere()
	var keys, dataset int64
	for _, replica := range here {
		keys, dataset = keys+replica.Keys, dataset+replica.Bytes
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	total := max(int64(m.Sys-m.HeapReleased), dataset)
	r.Dict(7)
	r.Field("peak.allocated", max(int64(m.Sys), total))
	r.Field("total.allocated", total)
	r.Field("overhead.total", total-dataset)
	r.Field("keys.count", keys)
	r.Field("keys.bytes-per-key", min(keys, 1)*dataset/max(keys, 1))
	r.Field("dataset.bytes", dataset)
	r.Text("dataset.percentage")
	r.Score(number.AppendScore(nil, 100*float64(dataset)/float64(total)))
	return err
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
	return c.found(op.Stat{Key: q.Args[1]}, r, func(res op.Result) { r.Integer(int64(len(q.Args[1])) + res.Number + recordCost) })
}

func memoryCommands() []subcommand {
	return []subcommand{
		{"usage", -3, memoryUsage},
		{"stats", 2, memoryStats},
		{"doctor", 2, func(_ *conn, _ command.Request, r *wire.Reply) error { r.Verbatim("Nothing to say."); return nil }},
	}
}

func dbSize(c *conn, q command.Request, r *wire.Reply) error {
	n, err := c.countNames(q.DB)
	r.Integer(n)
	return err
}
