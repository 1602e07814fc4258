package script

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// directive is one of string.format: %, flags, width, precision, verb.
type directive struct {
	spec      string // all but the verb, as package fmt takes it
	flags     string
	width     int
	precision int // -1: none
	verb      byte
}

// stringFormat is like printf in C, without lengths and the verbs a, n and p. q quotes for Lua.
func stringFormat(c call) int {
	format := c.str(1)
	var b strings.Builder
	add := func(part string) {
		c.demand(2 * len(part))
		b.WriteString(part)
	}
	arg := 1
	for format != "" {
		text, rest, found := strings.Cut(format, "%")
		add(text)
		if !found {
			break
		}
		if strings.HasPrefix(rest, "%") {
			add("%")
			format = rest[1:]
			continue
		}
		var d directive
		d, format = c.parseDirective(rest)
		arg++
		if arg > c.L.GetTop() {
			c.badArg(arg, "no value")
		}
		add(c.formatted(d, arg))
	}
	return c.pushText(b.String())
}

func (c call) parseDirective(text string) (d directive, rest string) {
	s := text
	digits := func(most int) (n int) {
		i := 0
		for i < len(s) && '0' <= s[i] && s[i] <= '9' {
			i++
		}
		if i > most {
			c.fail("invalid format (width or precision too long)")
		}
		n, _ = strconv.Atoi(s[:i]) // digits, or nothing for 0
		s = s[i:]
		return n
	}
	s = strings.TrimLeft(text, "-+ #0")
	d.flags = text[:len(text)-len(s)]
	if len(d.flags) > 5 {
		c.fail("invalid format (repeated flags)")
	}
	d.width, d.precision = digits(2), -1
	if strings.HasPrefix(s, ".") {
		s = s[1:]
		d.precision = digits(2)
	}
	if s == "" {
		c.fail("invalid option '%%' to 'format'")
	}
	d.spec, d.verb = "%"+text[:len(text)-len(s)], s[0]
	return d, s[1:]
}

func (c call) formatted(d directive, n int) string {
	switch d.verb {
	case 'c':
		return d.padded(string([]byte{byte(c.int(n))}))
	case 'd', 'i':
		return fmt.Sprintf(d.spec+"d", c.int(n))
	case 'u':
		return fmt.Sprintf(d.spec+"d", uint64(c.int(n)))
	case 'o', 'x', 'X':
		return fmt.Sprintf(d.spec+string(d.verb), uint64(c.int(n)))
	case 'e', 'E', 'f', 'g', 'G':
		return d.float(c.num(n))
	case 'q':
		s := c.str(n)
		c.demand(4 * len(s))
		return `"` + luaEscapes.Replace(s) + `"`
	case 's':
		s := c.str(n)
		if d.precision >= 0 {
			s = s[:min(len(s), d.precision)]
		}
		return d.padded(s)
	}
	c.fail("invalid option '%%%c' to 'format'", d.verb)
	return ""
}

func (d directive) padded(s string) string {
	pad := strings.Repeat(" ", max(d.width-len(s), 0))
	if strings.Contains(d.flags, "-") {
		return s + pad
	}
	return pad + s
}

func (d directive) float(f float64) string {
	if math.IsInf(f, 0) || math.IsNaN(f) {
		text := formatNumber(f)
		if strings.Contains(d.flags, "+") && !strings.HasPrefix(text, "-") {
			text = "+" + text
		}
		return d.padded(text)
	}
	if d.precision < 0 {
		d.spec += ".6"
	}
	return fmt.Sprintf(d.spec+string(d.verb), f)
}

// luaEscapes writes a string as Lua reads it in quotes.
var luaEscapes = strings.NewReplacer(`"`, `\"`, `\`, `\\`, "\n", "\\\n", "\r", `\r`, "\x00", `\000`)
