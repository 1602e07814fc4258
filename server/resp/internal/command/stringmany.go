package command

import (
	"cmp"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// MGET, MSET and their relatives, which name several strings.

func runMGet(t *Tx, q Request, r *wire.Reply) error {
	size := 0
	for _, key := range q.Args {
		t.Trim()
		if length := t.Strings().Length(key); !wire.IsLong(length) {
			size += length
		}
	}
	r.Expect(size)
	r.Array(len(q.Args))
	for _, key := range q.Args {
		if r.Over { // the caller reports it
			return nil
		}
		t.Trim()
		if t.replyLong(key, r) {
			continue
		}
		rec, found := t.Lookup(key)
		r.LastingRecord(rec.Value, found && !rec.Tree)
	}
	return nil
}

func runMSet(t *Tx, q Request, r *wire.Reply) error {
	if len(q.Args)%2 != 0 {
		return wire.ErrArity(q.Name)
	}
	for i := 0; q.Name == "msetnx" && i < len(q.Args); i += 2 {
		if _, found := t.Outline(q.Args[i]); found {
			r.Flag(false)
			return nil
		}
	}
	for i := 0; i < len(q.Args); i += 2 {
		if err := t.put(q.Args[i], op.Record{Value: q.Args[i+1], Sticky: q.Name == "msetnx"}, "set"); err != nil {
			return err
		}
	}
	if q.Name == "msetnx" {
		r.Flag(true)
	} else {
		r.OK()
	}
	return nil
}

// countedPairs are keys with their values, behind their number.
var countedPairs = KeyRange{step: behindCount}

const behindCount = -2

func cutCountedPairs(args [][]byte) (list, rest [][]byte, err error) {
	n, ok := number.ParseInteger(args[0])
	switch {
	case !ok || n < 1:
		return nil, nil, wire.Error("ERR invalid numkeys value")
	case n > int64(len(args)-1)/2:
		return nil, nil, wire.Error("ERR wrong number of key-value pairs")
	}
	return args[1 : 1+2*n], args[1+2*n:], nil
}

func runMSetEX(t *Tx, q Request, r *wire.Reply) error {
	var o setOptions
	list, rest, err := cutCountedPairs(q.Args)
	if err := cmp.Or(err, o.parse(rest, "nx", "xx", "keepttl", "ex", "px", "exat", "pxat")); err != nil {
		return err
	}
	deadline, err := o.deadline(q)
	if err != nil {
		return err
	}
	for pair := range slices.Chunk(list, 2) {
		if o.cond != "" && t.Exists(pair[0]) != (o.cond == "xx") {
			r.Flag(false)
			return nil
		}
	}
	before := t.Savepoint()
	for pair := range slices.Chunk(list, 2) {
		if err := o.store(t, pair[0], pair[1], deadline); err != nil {
			t.Rollback(before) // a script may catch the error
			return err
		}
	}
	r.Flag(true)
	return nil
}
