package lua

import (
	"math"
	"strconv"
	"strings"
)

// Precision is the number of digits with which Lua turns a number into a string.
const Precision = 14

// FormatNumber is C's %.{digits}g.
func FormatNumber(f float64, digits int) string {
	var buffer [32]byte
	return string(appendNumber(buffer[:0], f, digits))
}

func appendNumber(b []byte, f float64, digits int) []byte {
	if math.Signbit(f) {
		b = append(b, '-')
		f = -f
	}
	switch {
	case math.IsInf(f, 0):
		return append(b, "inf"...)
	case math.IsNaN(f):
		return append(b, "nan"...)
	case f == math.Trunc(f) && f < math.Pow10(digits):
		return strconv.AppendInt(b, int64(f), 10)
	}
	return strconv.AppendFloat(b, f, 'g', digits, 64)
}

// Truncate drops the fraction. A number beyond the range becomes the lowest integer, as in Redis on amd64.
func Truncate(f float64) int64 {
	if math.IsNaN(f) || f >= 1<<63 || f < -1<<63 {
		return math.MinInt64
	}
	return int64(f)
}

// ToNumber returns the number in v, which may be a string.
func (s *State) ToNumber(v Value) (float64, bool) {
	if t, ok := v.ref.(*text); ok {
		s.Scan(len(t.bytes))
		return ParseNumber(t.bytes)
	}
	return v.number, v.IsNumber()
}

// numeral returns the part of s that C reads as a number, without its sign. It ends at a zero byte, and may have spaces around it.
func numeral(s string) (digits string, negative bool) {
	s, _, _ = strings.Cut(s, "\x00")
	s = strings.TrimFunc(s, func(r rune) bool { return r == ' ' || '\t' <= r && r <= '\r' })
	if s != "" && (s[0] == '-' || s[0] == '+') {
		return s[1:], s[0] == '-'
	}
	return s, false
}

func isHex(digits string) bool {
	return len(digits) > 2 && digits[0] == '0' && (digits[1] == 'x' || digits[1] == 'X')
}

// ParseNumber parses a number as Lua does, which is by strtod of C: decimal, hexadecimal, inf or nan.
func ParseNumber(s string) (float64, bool) {
	digits, negative := numeral(s)
	switch {
	case digits == "" || digits[0] == '-' || digits[0] == '+' || strings.Contains(digits, "_"): // Go would take these
		return 0, false
	case isHex(digits) && !strings.ContainsAny(digits, "pP"): // Go needs an exponent
		digits += "p0"
	}
	f, err := strconv.ParseFloat(digits, 64)
	if negative {
		f = -f
	}
	return f, err == nil || math.IsInf(f, 0)
}

// ParseInBase reads an integer of a base from 2 to 36, as strtoul of C does: a negative one wraps around, and one that is too large is the
// largest.
func ParseInBase(s string, base int) (float64, bool) {
	digits, negative := numeral(s)
	if base == 16 && isHex(digits) {
		digits = digits[2:]
	}
	n, ok := uint64(0), digits != ""
	overflow := false
	for i := 0; ok && i < len(digits); i++ {
		digit, err := strconv.ParseUint(digits[i:i+1], base, 8)
		overflow = overflow || n > (math.MaxUint64-digit)/uint64(base)
		n, ok = n*uint64(base)+digit, err == nil
	}
	switch {
	case overflow:
		n = math.MaxUint64
	case negative:
		n = -n
	}
	return float64(n), ok
}
