package handlers

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// recordCost is the cost of a record in logical bytes, without its key and value.
const recordCost = 64

// ObjectOp returns the operation of the subcommands that have no handler.
func ObjectOp(q command.Request) (op.Op, command.Render, error) {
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

// MemoryUsage returns what a key takes of maxmemory. That is counted, so SAMPLES makes no difference.
func MemoryUsage(c *Client, q command.Request, r *wire.Reply) error {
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
		r.Integer(int64(len(q.Args[1])) + op.Stat{}.StoredBytes(&res) + recordCost)
	} else {
		r.Null()
	}
	return wire.ResultError(res)
}

// Under an LFU policy, a node counts the commands of its clients per key. redis-cli --hotkeys reads these counts with OBJECT FREQ.

const errNoLFU = wire.Error("ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.")

// CountsUses reports whether the eviction policy needs these counts.
func (s *Server) CountsUses() bool { return s.cfg.Cluster.Map().Settings.Policy().LFU() }

// CountUses counts the keys of a command, unless it only inspects them.
func (s *Server) CountUses(q command.Request) {
	if q.Use == command.NoUse {
		return
	}
	var few [4][]byte
	for _, key := range q.AppendKeyArgs(few[:0]) {
		s.uses.Add(key, q.Begun)
	}
}

// CountBurstUses counts the keys of a burst of reads.
func (s *Server) CountBurstUses(reads []pipeline.BurstRead) {
	uptime := s.cfg.Uptime()
	for i := range reads {
		s.CountUses(command.Request{Spec: reads[i].Spec, Args: reads[i].Args, Begun: uptime})
	}
}

// ObjectFreq is OBJECT FREQ key.
func ObjectFreq(c *Client, q command.Request, r *wire.Reply) error {
	ctx, cancel := c.limited()
	defer cancel()
	res := c.do(ctx, op.Stat{Key: q.Args[1]})
	switch {
	case !res.Found:
		r.Null()
	case c.server.CountsUses():
		r.Integer(c.server.uses.Count(q.Args[1], c.server.cfg.Uptime()))
	default:
		return errNoLFU
	}
	return wire.ResultError(res)
}
