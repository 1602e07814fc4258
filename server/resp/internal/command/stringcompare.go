package command

import (
	"bytes"
	"fmt"

	"github.com/zeebo/xxh3"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// Commands that compare a value, or its digest.

// hasValue loads the string at key only if it has the length of value.
func (t *Tx) hasValue(key, value []byte) bool {
	if t.Strings().Length(key) != len(value) {
		return false
	}
	rec, _ := t.Lookup(key)
	return bytes.Equal(rec.Value, value)
}

const digestLength = 16

func digestOf(value []byte) []byte { return fmt.Appendf(nil, "%0*x", digestLength, xxh3.Hash(value)) }

func opDigest(q Request) (op.Op, Render, error) {
	return op.Get{Key: q.Args[0]}, func(r *wire.Reply, res op.Result) {
		if wire.Check(r, res) {
			r.Record(digestOf(res.Value), res.Found)
		}
	}, nil
}

func runDelEX(t *Tx, q Request, r *wire.Reply) error {
	if len(q.Args) != 1 && len(q.Args) != 3 {
		return wire.ErrArity(q.Name)
	}
	var o setOptions
	switch rec, found := t.Outline(q.Args[0]); {
	case !found || len(q.Args) == 1:
	case rec.Tree:
		return wire.Error("ERR Key should be of string type if conditions are specified")
	case o.parse(q.Args[1:], "ifeq", "ifne", "ifdeq", "ifdne") != nil:
		return wire.Error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE")
	}
	return t.deleteIf(q.Args[0], o, r)
}

func runDelIfEqual(t *Tx, q Request, r *wire.Reply) error {
	return t.deleteIf(q.Args[0], setOptions{cond: "ifeq", value: q.Args[1]}, r)
}

func (t *Tx) deleteIf(key []byte, o setOptions, r *wire.Reply) error {
	refused, err := o.refuses(t, key)
	r.Flag(!refused && t.delete(key))
	return err
}
