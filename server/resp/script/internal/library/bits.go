package library

import (
	"fmt"
	"math"
	"math/bits"

	"github.com/ringraft/ringraft/server/resp/script/internal/lua"
)

// bitLibrary works on 32 bits. Its results are signed.
func bitLibrary() map[string]lua.Builtin {
	lib := map[string]lua.Builtin{
		"tobit": func(c lua.Call) int { return pushBits(c, bitsAt(c, 1)) },
		"bnot":  func(c lua.Call) int { return pushBits(c, ^bitsAt(c, 1)) },
		"bswap": func(c lua.Call) int { return pushBits(c, bits.ReverseBytes32(bitsAt(c, 1))) },
		"tohex": toHex,
		"band":  func(c lua.Call) int { return fold(c, func(a, b uint32) uint32 { return a & b }) },
		"bor":   func(c lua.Call) int { return fold(c, func(a, b uint32) uint32 { return a | b }) },
		"bxor":  func(c lua.Call) int { return fold(c, func(a, b uint32) uint32 { return a ^ b }) },
	}
	for name, f := range map[string]func(v uint32, n int) uint32{
		"lshift":  func(v uint32, n int) uint32 { return v << n },
		"rshift":  func(v uint32, n int) uint32 { return v >> n },
		"arshift": func(v uint32, n int) uint32 { return uint32(int32(v) >> n) },
		"rol":     func(v uint32, n int) uint32 { return bits.RotateLeft32(v, n) },
		"ror":     func(v uint32, n int) uint32 { return bits.RotateLeft32(v, -n) },
	} {
		lib[name] = func(c lua.Call) int { return pushBits(c, f(bitsAt(c, 1), int(bitsAt(c, 2)&31))) }
	}
	return lib
}

// bitsAt returns the lowest bits of an argument. The addition rounds it to an integer, and leaves that at the end of the mantissa.
func bitsAt(c lua.Call, n int) uint32 { return uint32(math.Float64bits(c.Float(n) + (1<<52 + 1<<51))) }

func pushBits(c lua.Call, v uint32) int { return c.PushNumber(float64(int32(v))) }

func fold(c lua.Call, f func(a, b uint32) uint32) int {
	v := bitsAt(c, 1)
	for i := c.Count(); i > 1; i-- {
		v = f(v, bitsAt(c, i))
	}
	return pushBits(c, v)
}

// toHex takes the number of digits, 8 at most. If it is negative, the digits are in capitals.
func toHex(c lua.Call) int {
	v, n := bitsAt(c, 1), 8
	if c.Count() > 1 {
		n = max(min(int(int32(bitsAt(c, 2))), 8), -8)
	}
	format := "%08x"
	if n < 0 {
		format, n = "%08X", -n
	}
	return c.Push(c.NewString(fmt.Sprintf(format, v)[8-n:]))
}
