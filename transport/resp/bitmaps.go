package resp

import (
	"encoding/binary"
	"strings"

	"github.com/ringraft/ringraft/collection"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// Commands on the bits of several strings. Those on one string are in package collection.

func bitmapCommands() []command {
	return []command{
		{name: "bitop", arity: -4, flags: "write denyoom", keys: keyRange{2, -1, 1}, steps: stepsBitOp, summary: "Stores what a bitwise operation makes of strings."},
		{name: "pfmerge", arity: -2, flags: "write denyoom", keys: allKeys, steps: stepsMergeSketches, summary: "Merges HyperLogLogs into the first one."},
	}
}

func stepsBitOp(t *attempt, q query, r *wire.Reply) error {
	combine := map[string]func(a, b uint64) uint64{
		"and": func(a, b uint64) uint64 { return a & b },
		"or":  func(a, b uint64) uint64 { return a | b },
		"xor": func(a, b uint64) uint64 { return a ^ b },
		"not": func(a, _ uint64) uint64 { return ^a },
	}[strings.ToLower(string(q.args[0]))]
	sources := q.args[2:]
	switch {
	case combine == nil:
		return wire.ErrSyntax
	case strings.EqualFold(string(q.args[0]), "not"):
		if len(sources) > 1 {
			return wire.Error("ERR BITOP NOT must be called with a single source key.")
		}
		sources = append(sources[:1:1], sources[0])
	}
	texts, size := make([][]byte, len(sources)), 0
	for i, key := range sources {
		rec, _, err := t.text(key)
		if err != nil {
			return err
		}
		texts[i], size = rec.Value, max(size, len(rec.Value))
	}
	r.Integer(int64(size))
	if size == 0 {
		t.Remove(q.args[1])
		return nil
	}
	result := make([]byte, size+8)
	copy(result, texts[0])
	for _, text := range texts[1:] {
		if t.ctx.Err() != nil {
			return wire.ErrLate
		}
		for at := 0; at < size; at += 8 {
			word := result[at:]
			binary.NativeEndian.PutUint64(word, combine(binary.NativeEndian.Uint64(word), wordAt(text, at)))
		}
	}
	return t.put(q.args[1], op.Record{Value: result[:size]})
}

// wordAt returns 8 bytes of a string, as if zeros followed it.
func wordAt(text []byte, at int) uint64 {
	if at+8 <= len(text) {
		return binary.NativeEndian.Uint64(text[at:])
	}
	var word [8]byte
	copy(word[:], text[min(at, len(text)):])
	return binary.NativeEndian.Uint64(word[:])
}

// merged returns what HyperLogLogs have seen together.
func (t *attempt) merged(keys [][]byte) (s *collection.Sketch, err error) {
	s = new(collection.Sketch)
	for _, key := range keys {
		if t.ctx.Err() != nil {
			return nil, wire.ErrLate
		}
		rec, found, err := t.text(key)
		if err == nil && found {
			if bad := s.Merge(rec.Value); bad != nil {
				err = wire.Error(bad.Error()[1:])
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return s, nil
}

func stepsMergeSketches(t *attempt, q query, r *wire.Reply) error {
	s, err := t.merged(q.args)
	if err != nil {
		return err
	}
	rec, _ := t.Lookup(q.args[0])
	rec.Value = s.Text()
	r.OK()
	return t.put(q.args[0], rec)
}

// planCountDistinct is PFCOUNT of one key, and stepsCountDistinct of several.
func planCountDistinct(q query) (op.Op, render, error) {
	if len(q.args) > 1 {
		return nil, nil, nil
	}
	return planElements(q)
}

func stepsCountDistinct(t *attempt, q query, r *wire.Reply) error {
	s, err := t.merged(q.args)
	if err == nil {
		r.Integer(s.Count())
	}
	return err
}
