package collection

import (
	"encoding/binary"
	"math/bits"

	"github.com/ringraft/ringraft/internal/redis/number"
)

// Bitmaps are strings whose bits have numbers: 0 is the highest bit of the first byte. See also bitfield.go.

func textVerbs() []verb[bitString] {
	return []verb[bitString]{
		{"bitcount", reads, 0, -1, always(countBits)},
		{"bitpos", reads, 1, -1, parseFindBit},
		{"bitfield", writes, 0, -1, func(args [][]byte) (do[bitString], error) { return parseFields(args, false) }},
		{"bitfield_ro", reads, 0, -1, func(args [][]byte) (do[bitString], error) { return parseFields(args, true) }},
		{"pfadd", writes, 0, -1, always(observe)},
		{"pfcount", reads, 0, 0, always(countDistinct)},
	}
}

// write lets a command change its string from a position on. The string then has size bytes. It returns false if the command
// must not go on, because somebody only asks whether it would change anything.
func (b bitString) write(from, size int) bool {
	b.changed = true
	if b.Draft == nil {
		return false
	}
	b.Text = b.Draft(from, size)
	return true
}

// bitRange reads the options start, end and BYTE or BIT. It returns the first bit, and the one behind the last.
func (b bitString) bitRange(args [][]byte) (from, to int64, err error) {
	size, unit := int64(b.textLen()), int64(8)
	if len(args) > 2 {
		switch option := lower(args[2]); {
		case len(args) > 3 || option != "bit" && option != "byte":
			return 0, 0, ErrSyntax
		case option == "bit":
			size, unit = 8*size, 1
		}
	}
	first, last := int64(0), size-1
	for i, place := range []*int64{&first, &last} {
		if i >= len(args) {
			break
		}
		n, ok := number.ParseInteger(args[i])
		if !ok {
			return 0, 0, ErrInteger
		}
		if n < 0 {
			n = max(n+size, 0)
		}
		*place = min(n, size)
	}
	return first * unit, min(last+1, size) * unit, nil
}

func countBits(b bitString, args [][]byte) {
	b.number(0)
	if !b.Exists { // then Redis does not look at the options
		return
	}
	from, to, err := b.bitRange(args)
	switch {
	case len(args) == 1:
		b.fail(ErrSyntax)
	case err != nil:
		b.fail(err)
	case b.LikeRedis && len(args) > 1 && backward(args[0], args[1]):
	default:
		ones := 0
		for w := range b.windows(from, to) {
			ones += onesBefore(w.text, w.to) - onesBefore(w.text, w.from)
		}
		b.number(ones)
	}
}

// backward reports whether two positions from the end are in the wrong order. That does not show if both lie before the start.
func backward(start, end []byte) bool {
	first, last, _ := parseTwo(start, end)
	return last < first && first < 0
}

// onesBefore counts the bits that are 1, up to a position.
func onesBefore(text []byte, to int64) (n int) {
	whole, rest := text[:to/8], to%8
	if rest > 0 {
		n = bits.OnesCount8(text[to/8] >> (8 - rest))
	}
	for ; len(whole) >= 8; whole = whole[8:] {
		n += bits.OnesCount64(binary.NativeEndian.Uint64(whole))
	}
	for _, b := range whole {
		n += bits.OnesCount8(b)
	}
	return n
}

func parseFindBit(args [][]byte) (do[bitString], error) {
	wanted, ok := number.ParseInteger(args[0])
	switch {
	case !ok:
		return nil, ErrInteger
	case wanted != 0 && wanted != 1:
		return nil, refusal("The bit argument must be 1 or 0.")
	}
	return func(b bitString) {
		if !b.Exists { // as if it had zeros without end
			b.number(int(-wanted))
			return
		}
		from, to, err := b.bitRange(args[1:])
		if err != nil {
			b.fail(err)
			return
		}
		at := b.findBit(byte(wanted), from, to)
		if at < 0 && wanted == 0 && from < to && len(args) < 3 {
			at = to // behind the string there are zeros
		}
		b.number(int(at))
	}, nil
}

// findBit returns the position of the first bit with a value, from a position on and before another. It is -1 if there is none.
func (b bitString) findBit(wanted byte, from, to int64) int64 {
	for w := range b.windows(from, to) {
		if at := findBit(w.text, wanted, w.from, w.to); at >= 0 {
			return w.first + at
		}
	}
	return -1
}

func findBit(text []byte, wanted byte, from, to int64) int64 {
	flip := wanted - 1 // so that the wanted bits are 1
	for at := from; at < to; at = at - at%8 + 8 {
		if at%8 == 0 {
			at += 8 * int64(same(text[at/8:(to+7)/8], flip))
		}
		if at >= to {
			break
		}
		if b := (text[at/8] ^ flip) << (at % 8); b != 0 {
			if at += int64(bits.LeadingZeros8(b)); at < to {
				return at
			}
			break
		}
	}
	return -1
}

// same returns how many bytes at the beginning of text are b.
func same(text []byte, b byte) (n int) {
	eight := uint64(b) * 0x0101010101010101
	for len(text)-n >= 8 && binary.NativeEndian.Uint64(text[n:]) == eight {
		n += 8
	}
	for n < len(text) && text[n] == b {
		n++
	}
	return n
}
