package library

import (
	"math"

	"github.com/ringraft/ringraft/server/resp/script/internal/lua"
	"github.com/ringraft/ringraft/server/resp/script/internal/rounded"
)

// drand48 is the generator of random numbers in Redis. A seed gives the same numbers there.
type drand48 uint64

func (r *drand48) seed(n uint32) { *r = drand48(n)<<16 | 0x330e }

// next returns a number of 31 bits.
func (r *drand48) next() uint32 {
	*r = (*r*0x5deece66d + 0xb) & (1<<48 - 1)
	return uint32(*r >> 17)
}

func mathLibrary(generator *drand48) map[string]lua.Builtin {
	const radiansPerDegree = float64(math.Pi) / 180
	lib := map[string]lua.Builtin{
		"max":        func(c lua.Call) int { return extreme(c, func(a, b float64) bool { return a > b }) },
		"min":        func(c lua.Call) int { return extreme(c, func(a, b float64) bool { return a < b }) },
		"modf":       modf,
		"frexp":      frexp,
		"ldexp":      func(c lua.Call) int { return c.PushNumber(math.Ldexp(c.Float(1), c.Int(2))) },
		"random":     generator.random,
		"randomseed": generator.randomSeed,
	}
	for name, f := range map[string]func(float64) float64{
		"abs": math.Abs, "acos": math.Acos, "asin": math.Asin, "atan": math.Atan, "ceil": math.Ceil, "cos": math.Cos, "cosh": math.Cosh,
		"exp": rounded.Exp, "floor": math.Floor, "log": rounded.Log, "log10": rounded.Log10, "sin": math.Sin, "sinh": math.Sinh,
		"sqrt": math.Sqrt, "tan": math.Tan, "tanh": math.Tanh,
		"deg": func(f float64) float64 { return f / radiansPerDegree },
		"rad": func(f float64) float64 { return f * radiansPerDegree },
	} {
		lib[name] = func(c lua.Call) int { return c.PushNumber(f(c.Float(1))) }
	}
	for name, f := range map[string]func(a, b float64) float64{"atan2": math.Atan2, "fmod": math.Mod, "mod": math.Mod, "pow": rounded.Pow} {
		lib[name] = func(c lua.Call) int { return c.PushNumber(f(c.Float(1), c.Float(2))) }
	}
	return lib
}

func modf(c lua.Call) int {
	whole, fraction := math.Modf(c.Float(1))
	if math.IsInf(whole, 0) {
		fraction = math.Copysign(0, whole)
	}
	return c.Push(lua.Number(whole), lua.Number(fraction))
}

func frexp(c lua.Call) int {
	fraction, exponent := math.Frexp(c.Float(1))
	return c.Push(lua.Number(fraction), lua.Int(exponent))
}

func (r *drand48) randomSeed(c lua.Call) int {
	r.seed(uint32(c.Int(1)))
	return 0
}

func extreme(c lua.Call, better func(a, b float64) bool) int {
	best := c.Float(1)
	for i := 2; i <= c.Count(); i++ {
		if f := c.Float(i); better(f, best) {
			best = f
		}
	}
	return c.PushNumber(best)
}

// random returns a fraction without arguments, a number from 1 to n with one, and from m to n with
// two.
func (r *drand48) random(c lua.Call) int {
	fraction := float64(r.next()%math.MaxInt32) / math.MaxInt32
	low, high := 1.0, 0.0
	switch c.Count() {
	case 0:
		return c.PushNumber(fraction)
	case 1:
		high = float64(c.Int(1))
	case 2:
		low, high = float64(c.Int(1)), float64(c.Int(2))
	default:
		c.Fail("wrong number of arguments")
	}
	if low > high {
		c.BadArg(c.Count(), "interval is empty")
	}
	return c.PushNumber(math.Floor(fraction*(high-low+1)) + low)
}
