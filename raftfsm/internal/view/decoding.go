package view

import (
	"cmp"

	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/raftfsm/internal/valuebuf"
)

// This file gives readers the plain form of compressed values.

// longestUnderLock is the length of the longest value that a GET decodes under the read lock, in bytes. That takes about 0.1 ms.
const longestUnderLock = 64 << 10

// decoding is the state of one read.
type decoding struct {
	plain     valuebuf.Buffer
	damage    error
	postpones bool
	postponed Postponed
}

func (d *decoding) begin() {
	d.plain = reuse.Empty(d.plain)
	d.damage = nil
}

func (d *decoding) end() {
	d.begin()
	d.postpones = false
	d.postponed = nil
	if cap(d.plain) > valuebuf.MaxKept {
		d.plain = nil
	}
}

// Load copies nothing, because the read lock keeps the stored values in place.
func (v *View) Load(rec op.Record) op.Record {
	if !rec.Compressed {
		return rec
	}
	d := &v.decoding
	if d.postpones && rec.Length() > longestUnderLock {
		rec.Value = d.postponed.add(rec.Value, v.records.Dictionaries().Of(rec.Value))
		rec.Compressed = false
		return rec
	}
	rec, err := v.records.Dictionaries().Decompress(&d.plain, rec)
	d.damage = cmp.Or(d.damage, err)
	return rec
}

// passesValuesOn reports whether a read puts values into its result without a look at them.
func passesValuesOn(o op.Read) bool {
	code := o.Code()
	return code == op.CodeGet || code == op.CodeMGet || code == op.CodeInspect
}

// Postponed are in a result already, and get their bytes once the lock is released.
type Postponed []postponedValue

type postponedValue struct {
	stored, buffer []byte
	dictionary     *compressed.Dictionary
}

func (p *Postponed) add(value []byte, d *compressed.Dictionary) (plain []byte) {
	buffer := compressed.Buffer(value)
	*p = append(*p, postponedValue{stored: valuebuf.Lasting(value), buffer: buffer, dictionary: d})
	length := compressed.Length(value)
	return buffer[:length:length]
}

// Decode completes the result. The caller holds no lock.
func (p Postponed) Decode() error {
	for _, value := range p {
		if _, err := compressed.AppendPlain(value.buffer, value.stored, value.dictionary); err != nil {
			return err
		}
	}
	return nil
}
