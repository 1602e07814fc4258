package library

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/server/resp/script/internal/lua"
)

// verbatimLength is the length from which on %s keeps the zero bytes of a string.
const verbatimLength = 100

// directive is one of string.format: %, flags, width, precision, verb.
type directive struct {
	spec      string // all but the verb, as package fmt takes it
	flags     string
	width     int
	precision int // -1: none
	verb      byte
}

// stringFormat is like printf in C, without lengths and the verbs a, n and p. q quotes for Lua.
func stringFormat(c lua.Call) int {
	format := c.Text(1)
	b := c.NewBuilder()
	arg := 1
	for format != "" {
		c.Work(1)
		text, rest, found := strings.Cut(format, "%")
		b.Add(text)
		if !found {
			break
		}
		if strings.HasPrefix(rest, "%") {
			b.Add("%")
			format = rest[1:]
			continue
		}
		arg++
		if arg > c.Count() {
			c.BadArg(arg, "no value")
		}
		var d directive
		d, format = parseDirective(c, rest)
		b.Add(d.format(c, arg))
	}
	return c.Push(b.Finish())
}

func parseDirective(c lua.Call, text string) (d directive, rest string) {
	s := text
	digits := func(most int) (n int) {
		i := 0
		for i <= most && i < len(s) && '0' <= s[i] && s[i] <= '9' {
			i++
		}
		if i > most {
			c.Fail("invalid format (width or precision too long)")
		}
		n, _ = strconv.Atoi(s[:i]) // digits, or nothing for 0
		s = s[i:]
		return n
	}
	s = strings.TrimLeft(text, "-+ #0")
	c.Scan(len(text) - len(s))
	d.flags = text[:len(text)-len(s)]
	if len(d.flags) > 5 {
		c.Fail("invalid format (repeated flags)")
	}
	d.width, d.precision = digits(2), -1
	if strings.HasPrefix(s, ".") {
		s = s[1:]
		d.precision = digits(2)
	}
	if s == "" {
		c.Fail("invalid option '%%' to 'format'")
	}
	d.spec, d.verb = "%"+text[:len(text)-len(s)], s[0]
	return d, s[1:]
}

func (d directive) format(c lua.Call, n int) string {
	switch d.verb {
	case 'c':
		return cString(d.padded(string([]byte{byte(c.Int(n))})))
	case 'd', 'i':
		return d.signed(c.Long(n))
	case 'u', 'o', 'x', 'X':
		return d.unsigned(toUnsigned(c.Float(n)))
	case 'e', 'E', 'f', 'g', 'G':
		return d.float(c.Float(n))
	case 'q':
		s := c.Text(n)
		c.Allocate(4 * len(s))
		return `"` + luaEscapes.Replace(s) + `"`
	case 's':
		s := c.Text(n)
		if d.precision >= 0 {
			s = s[:min(len(s), d.precision)]
		}
		if len(s) >= verbatimLength {
			return s
		}
		return d.padded(cString(s))
	}
	c.Fail("invalid option '%%%s' to 'format'", cString(string([]byte{d.verb})))
	return ""
}

func (d directive) padded(s string) string {
	pad := strings.Repeat(" ", max(d.width-len(s), 0))
	if d.has("-") {
		return s + pad
	}
	return pad + s
}

func (d directive) has(flag string) bool { return strings.Contains(d.flags, flag) }

func (d directive) sign(negative bool) string {
	switch {
	case negative:
		return "-"
	case d.has("+"):
		return "+"
	case d.has(" "):
		return " "
	}
	return ""
}

// toUnsigned is C's conversion to unsigned long on amd64.
func toUnsigned(f float64) uint64 {
	if f >= 1<<63 {
		return uint64(lua.Truncate(f-1<<63)) ^ 1<<63
	}
	return uint64(lua.Truncate(f))
}

func (d directive) signed(n int) string {
	return d.integer(d.sign(n < 0), strings.TrimPrefix(strconv.Itoa(n), "-"))
}

func (d directive) unsigned(n uint64) string {
	switch d.verb {
	case 'u':
		return d.integer("", strconv.FormatUint(n, 10))
	case 'o':
		return d.integer("", strconv.FormatUint(n, 8))
	}
	prefix := ""
	if d.has("#") && n != 0 {
		prefix = "0x"
	}
	text := d.integer(prefix, strconv.FormatUint(n, 16))
	if d.verb == 'X' {
		return strings.ToUpper(text)
	}
	return text
}

// integer pads digits as C does. Package fmt treats signs and prefixes differently.
func (d directive) integer(prefix, digits string) string {
	least := d.precision
	if least < 0 && d.has("0") && !d.has("-") {
		least = max(d.width-len(prefix), 1)
	}
	if least == 0 && digits == "0" {
		digits = ""
	}
	if d.verb == 'o' && d.has("#") && digits != "0" {
		digits = "0" + digits
	}
	return d.padded(prefix + strings.Repeat("0", max(least-len(digits), 0)) + digits)
}

func (d directive) float(f float64) string {
	if math.IsInf(f, 0) || math.IsNaN(f) {
		text := lua.FormatNumber(math.Abs(f), lua.Precision)
		if d.verb < 'a' {
			text = strings.ToUpper(text)
		}
		return d.padded(d.sign(math.Signbit(f)) + text)
	}
	if d.precision < 0 {
		d.spec += ".6"
	}
	return fmt.Sprintf(d.spec+string(d.verb), f)
}

// luaEscapes writes a string as Lua reads it in quotes.
var luaEscapes = strings.NewReplacer(`"`, `\"`, `\`, `\\`, "\n", "\\\n", "\r", `\r`, "\x00", `\000`)
