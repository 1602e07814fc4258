package script

import (
	"math"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// formatNumber returns a number as Lua prints it, with 14 digits.
func formatNumber(f float64) string { return formatDigits(f, 14) }

// formatDigits is like %.{digits}g in C.
func formatDigits(f float64, digits int) string {
	switch {
	case math.IsInf(f, 1):
		return "inf"
	case math.IsInf(f, -1):
		return "-inf"
	case math.IsNaN(f):
		return "nan"
	case f == math.Trunc(f) && math.Abs(f) < 1e14 && !(f == 0 && math.Signbit(f)):
		return strconv.FormatInt(int64(f), 10)
	}
	return strconv.FormatFloat(f, 'g', digits, 64)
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

// parseNumber parses a number as Lua does, which is by strtod of C: decimal, hexadecimal, inf or nan.
func parseNumber(s string) (float64, bool) {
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

// parseBased reads an integer of a base from 2 to 36, as strtoul of C does: a negative one wraps around, and one that is too large is the
// largest.
func parseBased(s string, base int) (float64, bool) {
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

// drand48 is the generator of random numbers in Redis. A seed gives the same numbers there.
type drand48 uint64

func (r *drand48) seed(n uint32) { *r = drand48(n)<<16 | 0x330e }

// next returns a number of 31 bits.
func (r *drand48) next() uint32 {
	*r = (*r*0x5deece66d + 0xb) & (1<<48 - 1)
	return uint32(*r >> 17)
}

func mathLibrary() map[string]builtin {
	lib := map[string]builtin{
		"max": func(c call) int { return extreme(c, func(a, b float64) bool { return a > b }) },
		"min": func(c call) int { return extreme(c, func(a, b float64) bool { return a < b }) },
		"modf": func(c call) int {
			f := c.num(1)
			if math.IsInf(f, 0) {
				return c.push(lua.LNumber(f), lua.LNumber(0))
			}
			whole, part := math.Modf(f)
			return c.push(lua.LNumber(whole), lua.LNumber(part))
		},
		"frexp": func(c call) int {
			part, exp := math.Frexp(c.num(1))
			return c.push(lua.LNumber(part), lua.LNumber(exp))
		},
		"ldexp":      func(c call) int { return c.pushNumber(math.Ldexp(c.num(1), max(min(c.int(2), 1<<20), -1<<20))) },
		"random":     random,
		"randomseed": func(c call) int { c.random.seed(uint32(c.int(1))); return 0 },
	}
	for name, f := range map[string]func(float64) float64{
		"abs": math.Abs, "acos": math.Acos, "asin": math.Asin, "atan": math.Atan, "ceil": math.Ceil, "cos": math.Cos, "cosh": math.Cosh,
		"exp": math.Exp, "floor": math.Floor, "log": math.Log, "log10": math.Log10, "sin": math.Sin, "sinh": math.Sinh, "sqrt": math.Sqrt,
		"tan": math.Tan, "tanh": math.Tanh,
		"deg": func(f float64) float64 { return f * 180 / math.Pi }, "rad": func(f float64) float64 { return f * math.Pi / 180 },
	} {
		lib[name] = func(c call) int { return c.pushNumber(f(c.num(1))) }
	}
	for name, f := range map[string]func(a, b float64) float64{"atan2": math.Atan2, "fmod": math.Mod, "pow": math.Pow} {
		lib[name] = func(c call) int { return c.pushNumber(f(c.num(1), c.num(2))) }
	}
	return lib
}

func extreme(c call, better func(a, b float64) bool) int {
	best := c.num(1)
	for i := 2; i <= c.L.GetTop(); i++ {
		if f := c.num(i); better(f, best) {
			best = f
		}
	}
	return c.pushNumber(best)
}

// random returns a fraction without arguments, a number from 1 to n with one, and from m to n with
// two.
func random(c call) int {
	r := float64(c.random.next()%math.MaxInt32) / math.MaxInt32
	low, high := 1.0, 0.0
	switch c.L.GetTop() {
	case 0:
		return c.pushNumber(r)
	case 1:
		high = float64(c.int(1))
	case 2:
		low, high = float64(c.int(1)), float64(c.int(2))
	default:
		c.fail("wrong number of arguments")
	}
	if low > high {
		c.badArg(c.L.GetTop(), "interval is empty")
	}
	return c.pushNumber(math.Floor(r*(high-low+1)) + low)
}
