package library

import (
	"encoding/binary"
	"math"

	"github.com/ringraft/ringraft/server/resp/script/internal/lua"
)

// maxPacked is the maximum depth of tables that cmsgpack.pack writes. Deeper ones become nil, as in Redis.
const maxPacked = 16

func msgpackLibrary() map[string]lua.Builtin {
	return map[string]lua.Builtin{
		"pack":         msgpackPack,
		"unpack":       func(c lua.Call) int { return unpackSome(c, 0, 0) },
		"unpack_one":   func(c lua.Call) int { return unpackSome(c, 1, c.IntOr(2, 0)) },
		"unpack_limit": func(c lua.Call) int { return unpackSome(c, c.Int(2), c.IntOr(3, 0)) },
	}
}

func msgpackPack(c lua.Call) int {
	if c.Count() == 0 {
		c.BadArg(0, "MessagePack pack needs input.")
	}
	p := packer{Builder: c.NewBuilder(), c: c}
	for i := 1; i <= c.Count(); i++ {
		p.value(c.Arg(i), 0)
	}
	return c.Push(p.Finish())
}

// packer writes MessagePack.
type packer struct {
	lua.Builder
	c lua.Call
}

// head writes the byte of a type, and a number of size bytes.
func (p *packer) head(kind byte, n uint64, size int) {
	var b [9]byte
	binary.BigEndian.PutUint64(b[1:], n<<(64-8*size))
	b[0] = kind
	p.Add(string(b[:1+size]))
}

// length writes the type and the length of a text, list or map. short is the type of short ones, up to most. The types of long ones are
// from long on, for lengths of 8 bits, if there are any, and of 16 and 32 bits.
func (p *packer) length(n int, short byte, most int, long byte, bits8 bool) {
	size := 2
	switch {
	case n <= most:
		p.head(short|byte(n), 0, 0)
		return
	case n <= math.MaxUint8 && bits8:
		size = 1
	case n > math.MaxUint16:
		size = 4
	}
	p.head(long+byte(size/2), uint64(n), size)
}

func (p *packer) value(v lua.Value, depth int) {
	p.c.Work(1)
	switch kind := v.Kind(); {
	case kind == lua.StringKind:
		p.length(len(v.String()), 0xa0, 31, 0xd9, true)
		p.Add(v.String())
	case kind == lua.NumberKind:
		p.number(v.Float())
	case kind == lua.BoolKind && v.IsTrue():
		p.head(0xc3, 0, 0)
	case kind == lua.BoolKind:
		p.head(0xc2, 0, 0)
	case kind == lua.TableKind && depth < maxPacked:
		p.table(v.Table(), depth+1)
	default:
		p.head(0xc0, 0, 0) // nil, and all that has no form
	}
}

func (p *packer) number(f float64) {
	n := int64(0)
	if f >= math.MinInt64 && f < math.MaxInt64 {
		n = int64(f)
	}
	switch {
	case float64(n) != f && float64(float32(f)) == f:
		p.head(0xca, uint64(math.Float32bits(float32(f))), 4)
	case float64(n) != f:
		p.head(0xcb, math.Float64bits(f), 8)
	case n >= -32 && n < 128:
		p.head(byte(n), 0, 0)
	default:
		kind, least := byte(0xcc), uint64(n) // unsigned
		if n < 0 {
			kind, least = 0xd0, 2*uint64(^n)
		}
		size := byte(0) // 1, 2, 4 or 8 bytes
		for size < 3 && least>>(8<<size) != 0 {
			size++
		}
		p.head(kind+size, uint64(n), 1<<size)
	}
}

func (p *packer) table(t *lua.Table, depth int) {
	n, most := 0, 0.0
	isList := true
	for key := range t.All {
		i := key.Float()
		isList = isList && i > 0 && i == math.Trunc(i)
		most = max(most, i)
		n++
	}
	if isList && most == float64(n) {
		p.length(n, 0x90, 15, 0xdb, false)
		for i := 1; i <= n; i++ {
			p.value(t.Item(i), depth)
		}
		return
	}
	p.length(n, 0x80, 15, 0xdd, false)
	for key, v := range t.All {
		p.value(key, depth)
		p.value(v, depth)
	}
}

// unpackSome returns up to limit values that begin at an offset, and before them where the next one begins, or -1 at the end. With
// neither limit nor offset, it returns all values and nothing else.
func unpackSome(c lua.Call, limit, offset int) int {
	u := unpacker{c: c, text: c.Text(1), at: offset}
	all := limit == 0 && offset == 0
	switch {
	case offset < 0 || limit < 0:
		c.Fail("Invalid request to unpack with offset of %d and limit of %d.", offset, len(u.text))
	case offset > len(u.text):
		c.Fail("Start offset %d greater than input length %d.", offset, len(u.text))
	case all:
		limit = math.MaxInt
	}
	var values []lua.Value
	for u.at < len(u.text) && len(values) < limit {
		if len(values) == MaxValues {
			c.Fail("too many return values at once; use unpack_one or unpack_limit instead.")
		}
		values = append(values, u.value(0))
	}
	if all {
		return c.Push(values...)
	}
	if u.at == len(u.text) {
		u.at = -1
	}
	return c.PushNumber(float64(u.at)) + c.Push(values...)
}

// unpacker reads MessagePack.
type unpacker struct {
	c    lua.Call
	text string
	at   int
}

// take returns the next n bytes.
func (u *unpacker) take(n int) string {
	if n > len(u.text)-u.at {
		u.c.Fail("Missing bytes in input.")
	}
	u.at += n
	return u.text[u.at-n : u.at]
}

// number reads an unsigned number of size bytes.
func (u *unpacker) number(size int) (n uint64) {
	for _, b := range []byte(u.take(size)) {
		n = n<<8 | uint64(b)
	}
	return n
}

func (u *unpacker) value(depth int) lua.Value {
	u.c.Work(1)
	if depth > maxDocumentDepth {
		u.c.Fail("Found too many nested data structures (%d)", depth)
	}
	switch kind := u.take(1)[0]; {
	case kind < 0x80:
		return lua.Number(float64(kind))
	case kind < 0x90:
		return u.table(int(kind&0xf), depth)
	case kind < 0xa0:
		return u.list(int(kind&0xf), depth)
	case kind < 0xc0:
		return u.string(int(kind & 0x1f))
	case kind == 0xc0:
		return lua.Nil()
	case kind == 0xc2, kind == 0xc3:
		return lua.Bool(kind == 0xc3)
	case kind == 0xca:
		return lua.Number(float64(math.Float32frombits(uint32(u.number(4)))))
	case kind == 0xcb:
		return lua.Number(math.Float64frombits(u.number(8)))
	case kind >= 0xcc && kind <= 0xcf:
		return lua.Number(float64(u.number(1 << (kind - 0xcc))))
	case kind >= 0xd0 && kind <= 0xd3:
		size := 1 << (kind - 0xd0)
		unused := 64 - 8*size
		return lua.Number(float64(int64(u.number(size)<<unused) >> unused))
	case kind >= 0xd9 && kind <= 0xdb:
		return u.string(int(u.number(1 << (kind - 0xd9))))
	case kind == 0xdc, kind == 0xdd:
		return u.list(int(u.number(2<<(kind-0xdc))), depth)
	case kind == 0xde, kind == 0xdf:
		return u.table(int(u.number(2<<(kind-0xde))), depth)
	case kind >= 0xe0:
		return lua.Number(float64(int8(kind)))
	}
	u.c.Fail("Bad data format in input.")
	return lua.Nil()
}

// string reads a string of n bytes.
func (u *unpacker) string(n int) lua.Value { return u.c.CopyString(u.take(n)) }

func (u *unpacker) list(n, depth int) lua.Value {
	t := u.c.NewTable(0, 0)
	for i := 1; i <= n; i++ {
		t.SetItem(i, u.value(depth+1))
	}
	return t.Value()
}

func (u *unpacker) table(n, depth int) lua.Value {
	t := u.c.NewTable(0, 0)
	for range n {
		key := u.value(depth + 1)
		t.Set(key, u.value(depth+1))
	}
	return t.Value()
}
