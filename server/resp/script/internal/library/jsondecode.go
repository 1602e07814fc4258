package library

import (
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/ringraft/ringraft/server/resp/script/internal/lua"
)

// token is a kind of word in JSON, with its name in errors.
type token string

const (
	tokenObject    token = "T_OBJ_BEGIN"
	tokenObjectEnd token = "T_OBJ_END"
	tokenList      token = "T_ARR_BEGIN"
	tokenListEnd   token = "T_ARR_END"
	tokenText      token = "T_STRING"
	tokenNumber    token = "T_NUMBER"
	tokenBool      token = "T_BOOLEAN"
	tokenNull      token = "T_NULL"
	tokenColon     token = "T_COLON"
	tokenComma     token = "T_COMMA"
	tokenEnd       token = "T_END"
	tokenInvalid   token = "invalid token"
)

// decode is cjson.decode.
func (s *jsonSettings) decode(c lua.Call) int {
	if c.Count() != 1 {
		c.BadArg(1, "expected 1 argument")
	}
	text := c.Text(1)
	if len(text) >= 2 && (text[0] == 0 || text[1] == 0) {
		c.Fail("JSON parser does not support UTF-16 or UTF-32")
	}
	c.Scan(len(text))
	d := decoder{jsonSettings: s, c: c, text: cString(text)}
	d.next()
	v := d.value(0)
	if d.next(); d.kind != tokenEnd {
		d.expected("the end")
	}
	return c.Push(v)
}

// decoder reads JSON. By default, it also accepts hexadecimal numbers, inf and nan.
type decoder struct {
	*jsonSettings
	c     lua.Call
	text  string
	at    int // behind the token
	start int // of the token
	kind  token
	datum lua.Value // of a token that is a value
}

// expected raises an error that names the token.
func (d *decoder) expected(what string) {
	d.c.Fail("Expected %s but found %s at character %d", what, d.kind, d.start+1)
}

// value reads the value that begins with the token.
func (d *decoder) value(depth int) lua.Value {
	switch d.kind {
	case tokenText, tokenNumber, tokenBool, tokenNull:
		return d.datum
	case tokenList, tokenObject:
		depth++
		if depth > min(d.decodeDepth, maxDocumentDepth) {
			d.c.Fail("Found too many nested data structures (%d) at character %d", depth, d.at)
		}
		if d.kind == tokenList {
			return d.list(depth)
		}
		return d.object(depth)
	}
	d.expected("value")
	return lua.Nil()
}

func (d *decoder) list(depth int) lua.Value {
	t, i := d.c.NewTable(0, 0), 0
	d.items(tokenListEnd, "array", func() {
		i++
		t.SetItem(i, d.value(depth))
	})
	return t.Value()
}

func (d *decoder) object(depth int) lua.Value {
	t := d.c.NewTable(0, 0)
	d.items(tokenObjectEnd, "object", func() {
		if d.kind != tokenText {
			d.expected("object key string")
		}
		key := d.datum
		if d.next(); d.kind != tokenColon {
			d.expected("colon")
		}
		d.next()
		t.Set(key, d.value(depth))
	})
	return t.Value()
}

// items calls read for each item up to the token end. Commas separate the items.
func (d *decoder) items(end token, of string, read func()) {
	if d.next(); d.kind == end {
		return
	}
	for {
		read()
		switch d.next(); d.kind {
		case end:
			return
		case tokenComma:
			d.next()
		default:
			d.expected("comma or " + of + " end")
		}
	}
}

// next reads a token.
func (d *decoder) next() {
	d.c.Work(1)
	for d.at < len(d.text) && strings.IndexByte(" \t\r\n", d.text[d.at]) >= 0 {
		d.at++
	}
	d.start = d.at
	if d.at == len(d.text) {
		d.kind = tokenEnd
		return
	}
	switch i := strings.IndexByte("{}[]:,", d.text[d.at]); {
	case i >= 0:
		d.kind = [...]token{tokenObject, tokenObjectEnd, tokenList, tokenListEnd, tokenColon, tokenComma}[i]
		d.at++
	case d.text[d.at] == '"':
		d.string()
	case d.word("true", tokenBool, lua.Bool(true)), d.word("false", tokenBool, lua.Bool(false)), d.word("null", tokenNull, lua.Null()):
	default:
		d.number()
	}
}

func (d *decoder) word(text string, kind token, v lua.Value) bool {
	if !strings.HasPrefix(d.text[d.at:], text) {
		return false
	}
	d.at += len(text)
	d.kind, d.datum = kind, v
	return true
}

func (d *decoder) number() {
	rest := d.text[d.at:]
	length := numberLength(rest)
	startsAsJSON := rest[0] == '-' || isDigit(rest[0])
	isRefused := d.decodeInvalid == off && !isJSONNumber(rest[:length])
	switch {
	case !startsAsJSON && (isRefused || rest[0] == '.' || rest[0] != '+' && length == 0):
		d.kind = tokenInvalid
	case isRefused || length == 0:
		d.kind = "invalid number"
	default:
		n, _ := lua.ParseNumber(rest[:length]) // numberLength has checked it
		d.at += length
		d.kind = tokenNumber
		d.datum = lua.Number(n)
	}
}

// string reads a text in quotes.
func (d *decoder) string() {
	i := d.at + 1
	plain := strings.IndexAny(d.text[i:], "\"\\")
	if plain >= 0 && d.text[i+plain] == '"' {
		d.at, d.kind, d.datum = i+plain+1, tokenText, d.c.CopyString(d.text[i:i+plain])
		return
	}
	size := textLength(d.text[i:])
	d.c.Allocate(size)
	b := make([]byte, 0, size)
	for i < len(d.text) {
		switch ch := d.text[i]; ch {
		case '"':
			d.at, d.kind = i+1, tokenText
			d.c.Release(size)
			d.datum = d.c.StringOf(b)
			return
		case '\\':
			n, wrong := 0, token("")
			if b, n, wrong = unescape(b, d.text[i:]); wrong != "" {
				d.start, d.kind = i, wrong
				return
			}
			i += n
		default:
			b = append(b, ch)
			i++
		}
	}
	d.start, d.kind = i, "unexpected end of string"
}

// textLength returns the length of the text at the start of s, up to its closing quote.
func textLength(s string) int {
	for i := 0; i < len(s); i++ {
		switch s[i] {
		case '"':
			return i
		case '\\':
			i++
		}
	}
	return len(s)
}

// unescape appends what the escape at the start of s stands for, and returns the escape's length.
func unescape(b []byte, s string) (out []byte, n int, wrong token) {
	if len(s) < 2 {
		return b, 0, "invalid escape code"
	}
	if i := strings.IndexByte(escapes, s[1]); i >= 0 {
		return append(b, escaped[i]), 2, ""
	}
	if s[1] != 'u' {
		return b, 0, "invalid escape code"
	}
	const bad = token("invalid unicode escape code")
	r, ok := codeUnit(s)
	if !ok {
		return b, 0, bad
	}
	n = 6
	if utf16.IsSurrogate(r) {
		low, ok := codeUnit(s[6:])
		if r = utf16.DecodeRune(r, low); !ok || r == utf8.RuneError {
			return b, 0, bad
		}
		n = 12
	}
	return utf8.AppendRune(b, r), n, ""
}

// codeUnit reads \u and the four hexadecimal digits behind it.
func codeUnit(s string) (rune, bool) {
	if len(s) < 6 || s[:2] != `\u` {
		return 0, false
	}
	n, err := strconv.ParseUint(s[2:6], 16, 16)
	return rune(n), err == nil
}
