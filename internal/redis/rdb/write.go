package rdb

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/ringraft/ringraft/internal/sys/longcopy"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// Dialect says for which servers a dump is written. They differ in the deadlines of hash fields, and see [Part.Disputed].
type Dialect int

const (
	Redis   Dialect = iota // Redis 7 and every Valkey. A hash whose fields expire needs Redis 7.4
	Redis88                // Redis 8.8
	Valkey                 // Valkey 9
	Plain                  // Redis 7 and every Valkey, without the deadlines of fields
	Redis5                 // only for payloads: Plain, without the counters of streams
)

func (d Dialect) typeOf(p *Part) byte {
	switch {
	case p.Type == String:
		return typeString
	case p.Type == List:
		return typeList
	case p.Type == Set:
		return typeSet
	case p.Type == Sorted:
		return typeSorted
	case p.Type == Library:
		return opLibrary
	case p.Type == Stream && d == Redis5:
		return typeStream
	case p.Type == Stream:
		return typeStreamCounted
	case d >= Plain || !p.HasFieldDeadlines():
		return typeHash
	case d == Valkey:
		return typeHashValkey
	}
	return typeHashExpiring
}

// CheckType fails for a type that dumps do not have.
func CheckType(t Type) error {
	if !slices.Contains([]Type{String, List, Set, Sorted, Hash, Stream, Library}, t) {
		return fmt.Errorf("the format of Redis has no type %s", t)
	}
	return nil
}

// Payload returns what DUMP returns for a part, or FUNCTION DUMP for libraries. It has the lowest version that fits, from 9 on. The types must
// have passed [CheckType].
func (d Dialect) Payload(parts ...*Part) (b []byte) {
	version := uint16(10)
	for _, p := range parts {
		code := d.typeOf(p)
		size := p.Size() + 10*p.Len() + 16
		if b == nil { // unlike Grow, make clears a long value in steps
			b = make([]byte, 0, size)
		}
		b = d.appendValue(append(slices.Grow(b, size), code), p, code)
		switch {
		case code <= typeStream:
			version = 9
		case code == typeHashExpiring:
			version = 12
		case code == typeHashValkey:
			version = valkeyVersion
		}
	}
	b = binary.LittleEndian.AppendUint16(b, version)
	return binary.LittleEndian.AppendUint64(b, checksum(0, b))
}

func appendLength[N int | int64 | uint64](b []byte, length N) []byte {
	switch n := uint64(length); {
	case n < 1<<6:
		return append(b, byte(n))
	case n < 1<<14:
		return append(b, 0x40|byte(n>>8), byte(n))
	case n < 1<<32:
		return binary.BigEndian.AppendUint32(append(b, 0x80), uint32(n))
	default:
		return binary.BigEndian.AppendUint64(append(b, 0x81), n)
	}
}

func appendString(b, s []byte) []byte      { return longcopy.Append(appendLength(b, len(s)), s) }
func appendTime(b []byte, ms int64) []byte { return binary.LittleEndian.AppendUint64(b, uint64(ms)) }

func (d Dialect) appendValue(b []byte, p *Part, code byte) []byte {
	switch code {
	case typeString, opLibrary:
		return appendString(b, p.Value)
	case typeStream, typeStreamCounted:
		return d.appendStream(b, p, code)
	}
	least := earliestDeadline(p.Elements)
	return appendElements(appendCount(b, len(p.Elements), code, least), p.Elements, code, least)
}

// earliestDeadline returns 0 if no element has one.
func earliestDeadline(elements []Element) (least int64) {
	for _, e := range elements {
		if least == 0 || e.Deadline != 0 && e.Deadline < least {
			least = e.Deadline
		}
	}
	return least
}

// appendCount begins a collection. least is the earliest deadline of all its elements.
func appendCount(b []byte, count int, code byte, least int64) []byte {
	if code == typeHashExpiring {
		b = appendTime(b, least)
	}
	return appendLength(b, count)
}

func appendElements(b []byte, elements []Element, code byte, least int64) []byte {
	for _, e := range elements {
		if code == typeHashExpiring {
			b = appendLength(b, max(e.Deadline-least+1, 0))
		}
		switch b = appendString(b, e.Name); code {
		case typeSorted:
			b = binary.LittleEndian.AppendUint64(b, math.Float64bits(e.Score))
		case typeHash, typeHashExpiring:
			b = appendString(b, e.Value)
		case typeHashValkey:
			b = appendTime(appendString(b, e.Value), cmp.Or(e.Deadline, -1))
		}
	}
	return b
}

// Writer writes a file.
type Writer struct {
	to      io.Writer
	dialect Dialect
	unsent  []byte
	crc     uint64 // of what was sent
	db      int
}

const (
	redisHeader  = "REDIS0010"
	valkeyHeader = "VALKEY080"
)

// NewWriter begins a file.
func NewWriter(to io.Writer, d Dialect) *Writer {
	header := redisHeader
	if d == Valkey {
		header = valkeyHeader
	}
	return &Writer{to: to, dialect: d, unsent: []byte(header), db: -1}
}

// Annotate adds a field that servers pass over. It must come before the first key.
func (w *Writer) Annotate(name, value string) {
	w.unsent = append(w.unsent, opAux)
	w.unsent = appendString(w.unsent, []byte(name))
	w.unsent = appendString(w.unsent, []byte(value))
}

// Write adds a whole key, or a library. Databases may come in any order.
func (w *Writer) Write(p *Part) error {
	code, err := w.beginKey(p)
	if err != nil {
		return err
	}
	w.unsent = w.dialect.appendValue(w.unsent, p, code)
	return w.sendIfLong()
}

// WriteParts is Write for a key that read visits in parts, if at all. It reads a large key twice, and keeps only one part of it.
// The result is the key, but of such a collection's elements it has only the earliest deadline.
func (w *Writer) WriteParts(read func(Visitor) error) (outline Part, err error) {
	count := 0 // elements, or bytes of a string
	divided := false
	err = read(func(p *Part) error {
		count += len(p.Elements) + len(p.Value)
		_ = outline.Join(p) // it never fails
		if p.From > 0 && count > 0 {
			divided = true
			outline.Elements = []Element{{Deadline: earliestDeadline(outline.Elements)}}
		}
		return nil
	})
	switch {
	case err != nil || outline.Type == "":
		return outline, err
	case !divided:
		return outline, w.Write(&outline)
	}
	code, err := w.beginKey(&outline)
	if err != nil {
		return outline, err
	}
	least := outline.Elements[0].Deadline
	w.unsent = appendCount(w.unsent, count, code, least)
	return outline, read(func(p *Part) error {
		w.unsent = appendElements(w.unsent, p.Elements, code, least)
		w.unsent = append(w.unsent, p.Value...)
		return w.sendIfLong()
	})
}

// beginKey adds all that comes before the value.
func (w *Writer) beginKey(p *Part) (code byte, err error) {
	if err := CheckType(p.Type); err != nil {
		return 0, fmt.Errorf("key %.200q in database %d: %w", p.Key, p.DB, err)
	}
	b, code := w.unsent, w.dialect.typeOf(p)
	if p.DB != w.db {
		b, w.db = appendLength(append(b, opDatabase), p.DB), p.DB
	}
	if p.Deadline != 0 {
		b = appendTime(append(b, opDeadline), p.Deadline)
	}
	if b = append(b, code); p.Type != Library {
		b = appendString(b, p.Key)
	}
	w.unsent = b
	return code, nil
}

func (w *Writer) sendIfLong() error {
	if len(w.unsent) < 64<<10 {
		return nil
	}
	_, err := w.to.Write(w.unsent)
	w.crc, w.unsent = checksum(w.crc, w.unsent), reuse.Empty(w.unsent)
	return err
}

// Close ends the file.
func (w *Writer) Close() error {
	b := append(w.unsent, opEnd)
	_, err := w.to.Write(binary.LittleEndian.AppendUint64(b, checksum(w.crc, b)))
	return err
}

// FirstField returns the field with which a file of a [Writer] begins, or "" if it has none. ok is false if head is not the beginning of such a
// file, or if the name or the value has over 63 bytes.
func FirstField(head []byte) (name, value string, ok bool) {
	if len(head) <= HeaderSize || !slices.Contains([]string{redisHeader, valkeyHeader}, string(head[:HeaderSize])) {
		return "", "", false
	}
	if head[HeaderSize] != opAux {
		return "", "", true
	}
	var texts [2]string
	rest := head[HeaderSize+1:]
	for i := range texts {
		if len(rest) == 0 || rest[0] >= 1<<6 || int(rest[0]) >= len(rest) {
			return "", "", false
		}
		end := 1 + int(rest[0])
		texts[i] = string(rest[1:end])
		rest = rest[end:]
	}
	return texts[0], texts[1], true
}
