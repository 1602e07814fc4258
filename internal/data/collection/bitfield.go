package collection

import (
	"encoding/binary"
	"math"
	"slices"
	"strconv"

	"github.com/ringraft/ringraft/internal/redis/number"
)

// BITFIELD reads and writes numbers of 1 to 64 bits, at any bit of a string.

// maxBitmap is how many bytes of a string Redis addresses.
const maxBitmap = 1 << 29

// field is one subcommand: GET, SET or INCRBY.
type field struct {
	name   string
	signed bool
	bits   int
	at     int64  // of the first bit
	value  int64  // of SET and INCRBY
	over   string // what happens if the number does not fit: wrap, sat or fail
}

// end returns the position behind the last byte.
func (f field) end() int { return int((f.at + int64(f.bits) + 7) / 8) }

func (f field) writes() bool { return f.name != "get" }

// writtenBy returns the first byte that the fields write, and the position behind the last one.
func writtenBy(fields []field) (first, end int) {
	first = math.MaxInt
	for _, f := range fields {
		if f.writes() {
			first, end = min(first, int(f.at/8)), max(end, f.end())
		}
	}
	return first, end
}

var (
	errFieldType = refusal("Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.")
	errBitOffset = refusal("bit offset is not an integer or out of range")
)

func parseFields(args [][]byte, readOnly bool) (do[bitString], error) {
	fields, err := fieldsOf(args)
	if readOnly && slices.ContainsFunc(fields, field.writes) {
		return nil, refusal("BITFIELD_RO only supports the GET subcommand")
	}
	return func(b bitString) { b.doFields(fields) }, err
}

func fieldsOf(args [][]byte) (fields []field, err error) {
	over := "wrap"
	for len(args) > 0 {
		f := field{name: lower(args[0]), over: over}
		more := len(args) - 1
		switch {
		case f.name == "overflow" && more > 0:
			if over = lower(args[1]); over != "wrap" && over != "sat" && over != "fail" {
				return nil, refusal("Invalid OVERFLOW type specified")
			}
			args = args[2:]
			continue
		case f.name == "get" && more > 1, (f.name == "set" || f.name == "incrby") && more > 2:
		default:
			return nil, ErrSyntax
		}
		if err := f.place(args[1], args[2]); err != nil {
			return nil, err
		}
		args = args[3:]
		if f.writes() {
			if f.value, err = parseInteger(args[0]); err != nil {
				return nil, err
			}
			args = args[1:]
		}
		fields = append(fields, f)
	}
	return fields, nil
}

// place reads a type such as u8, and an offset. One that begins with # counts numbers of this type.
func (f *field) place(kind, offset []byte) error {
	if len(kind) == 0 || kind[0] != 'i' && kind[0] != 'u' {
		return errFieldType
	}
	n, ok := number.ParseInteger(kind[1:])
	f.signed = kind[0] == 'i'
	if !ok || n < 1 || n > 64 || n == 64 && !f.signed {
		return errFieldType
	}
	f.bits = int(n)
	unit := int64(1)
	if len(offset) > 0 && offset[0] == '#' {
		offset, unit = offset[1:], n
	}
	at, ok := number.ParseInteger(offset)
	if !ok || at < 0 || at > math.MaxInt64/unit || at*unit/8 >= maxBitmap {
		return errBitOffset
	}
	f.at = at * unit
	return nil
}

// bounds returns the least and the greatest number that a field can hold.
func (f field) bounds() (least, most int64) {
	if f.signed {
		return -1 << (f.bits - 1), 1<<(f.bits-1) - 1
	}
	return 0, 1<<f.bits - 1
}

// sum returns a+b as the field can hold it. fits is false if that is another number.
func (f field) sum(a, b int64) (n int64, fits bool) {
	least, most := f.bounds()
	above := !f.signed && a < 0 || a > most || b > 0 && uint64(b) > uint64(most)-uint64(a) // SET passes any a, and no b
	below := !above && (a < least || b < 0 && -uint64(b) > uint64(a)-uint64(least))
	switch {
	case !above && !below:
		return a + b, true
	case f.over != "sat":
		return f.number(uint64(a) + uint64(b)), false
	case above:
		return most, false
	}
	return least, false
}

// number returns the number that the lowest bits of v stand for.
func (f field) number(v uint64) int64 {
	unused := 64 - f.bits
	if f.signed {
		return int64(v<<unused) >> unused
	}
	return int64(v << unused >> unused)
}

// window is the bytes in which a field lies, from the one with its first bit on.
func window(text []byte, at int64) (high uint64, last byte) {
	var b [9]byte
	if first := at / 8; first < int64(len(text)) {
		copy(b[:], text[first:])
	}
	return binary.BigEndian.Uint64(b[:]), b[8]
}

func (f field) load(text []byte) int64 {
	high, last := window(text, f.at)
	skip := f.at % 8
	return f.number((high<<skip | uint64(last)>>(8-skip)) >> (64 - f.bits))
}

func (f field) store(text []byte, n int64) {
	high, last := window(text, f.at)
	skip := f.at % 8
	mask, v := ^uint64(0)<<(64-f.bits), uint64(n)<<(64-f.bits)
	high = high&^(mask>>skip) | v>>skip
	last = last&^byte(mask<<(8-skip)) | byte(v<<(8-skip))
	copy(text[f.at/8:f.end()], append(binary.BigEndian.AppendUint64(nil, high), last))
}

func (b bitString) doFields(fields []field) {
	first, size := writtenBy(fields)
	size = max(size, len(b.Text))
	written := false
	write := func() bool {
		written = written || b.write(first, size)
		return written
	}
	if size > len(b.Text) && !write() {
		return
	}
	answers := make([][]byte, len(fields))
	for i, f := range fields {
		old := f.load(b.Text)
		value, fits := old, true
		switch f.name {
		case "set":
			value, fits = f.sum(f.value, 0)
		case "incrby":
			value, fits = f.sum(old, f.value)
		}
		if !fits && f.over == "fail" {
			continue
		}
		if value != old {
			if !write() {
				return
			}
			f.store(b.Text, value)
		}
		if f.name == "incrby" {
			old = value
		}
		answers[i] = strconv.AppendInt(nil, old, 10)
	}
	b.values(Numbers, answers)
}
