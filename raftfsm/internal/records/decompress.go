package records

import (
	"bytes"
	"fmt"
	"weak"

	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/valuebuf"
)

// This file gives operations and readers the plain form of compressed values. A value that fails to decode means a damaged replica: a
// read is refused and reports it, and an entry halts the state machine.

// longValue is a plain value that nobody changes. It is remembered until the next garbage collection.
type longValue struct {
	stored []byte
	plain  weak.Pointer[[]byte]
}

// Decompress appends a short value to memory. Callers keep a value over lru.Lasting without a copy, so that gets memory of its own.
func (ds *Dictionaries) Decompress(memory *valuebuf.Buffer, rec op.Record) (op.Record, error) {
	var err error
	if rec.Length() > lru.Lasting {
		rec.Value, err = ds.decompressLong(rec.Value)
	} else {
		memory.Reserve(compressed.BufferSize(rec.Value))
		start := len(*memory)
		*memory, err = compressed.AppendPlain(*memory, rec.Value, ds.Of(rec.Value))
		rec.Value = (*memory)[start:len(*memory):len(*memory)]
	}
	rec.Compressed = false
	return rec, err
}

func (ds *Dictionaries) decompressLong(value []byte) ([]byte, error) {
	if plain := ds.recallLong(value); plain != nil {
		return plain, nil
	}
	plain, err := compressed.AppendPlain(nil, value, ds.Of(value))
	if err != nil {
		return nil, err
	}
	plain = plain[:len(plain):len(plain)]
	ds.lastLong.Store(&longValue{stored: valuebuf.Lasting(value), plain: weak.Make(&plain)})
	return plain, nil
}

func (ds *Dictionaries) recallLong(value []byte) []byte {
	last := ds.lastLong.Load()
	if last == nil {
		return nil
	}
	plain := last.plain.Value()
	if plain == nil || !bytes.Equal(last.stored, value) { // the same memory needs no comparison
		return nil
	}
	return *plain
}

// Adopt returns a record as a reader of snapshots gets it. It appends a plain value to memory.
func (ds *Dictionaries) Adopt(memory []byte, r lru.Ref) (op.Adopted, []byte, error) {
	adopted := op.Adopted{Key: r.Key, Record: Record(r.Item)}
	if !r.Compressed {
		return adopted, memory, nil
	}
	d := ds.Of(r.Value)
	start := len(memory)
	memory, err := compressed.AppendPlain(memory, r.Value, d)
	if err != nil {
		return op.Adopted{}, memory, fmt.Errorf("slot %d, key %.200q: %w", r.Slot, r.Key, err)
	}
	adopted.Stored = r.Value
	adopted.Dictionary = d.Encoded()
	adopted.Value = memory[start:len(memory):len(memory)]
	adopted.Compressed = false
	return adopted, memory, nil
}
