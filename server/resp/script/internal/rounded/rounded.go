// Package rounded calculates powers and logarithms with twice the precision, and then rounds them. The C library that Redis uses nearly
// always returns the nearest number too. Package math is often wrong in the last bit, which scripts notice in floor(log10(1e15)) or
// 10^-5 == 1e-5.
package rounded

import "math"

// maxExponent bounds the x for which e^x is a normal number.
const maxExponent = 708

// Exp returns e^x.
func Exp(x float64) float64 {
	if math.IsNaN(x) || math.Abs(x) > maxExponent {
		return math.Exp(x)
	}
	return exp(wide{high: x})
}

// Log returns the natural logarithm.
func Log(x float64) float64 {
	if !isPositive(x) {
		return math.Log(x)
	}
	return log(x).high
}

// Log10 returns the decimal logarithm.
func Log10(x float64) float64 {
	if !isPositive(x) {
		return math.Log10(x)
	}
	const high = 0x1.bcb7b1526e50ep-2
	return log(x).times(wide{high, math.Log10E - high}).high
}

// Pow returns x^y.
func Pow(x, y float64) float64 {
	estimate := math.Pow(x, y)
	size := math.Abs(estimate)
	isWhole := y == math.Trunc(y)
	switch {
	case !isPositive(size) || size < 1e-307 || size > 1.7e308 || !isPositive(math.Abs(x)) || math.Abs(x) == 1:
		return estimate
	case y == 0.5 || y == 2 || isWhole && x == 2:
		return estimate // rounded at most once
	case isWhole && y >= 0 && x == math.Trunc(x) && size < 1<<53:
		return estimate // exact
	}
	return math.Copysign(exp(log(math.Abs(x)).times(wide{high: y})), estimate)
}

func isPositive(x float64) bool { return x > 0 && x <= math.MaxFloat64 }

// wide is the sum of two numbers, of which high is the nearest to it.
type wide struct{ high, low float64 }

func sum(x, y float64) wide {
	high := x + y
	fromY := high - x
	return wide{high, (x - (high - fromY)) + (y - fromY)}
}

func (x wide) plus(y wide) wide {
	s := sum(x.high, y.high)
	return sum(s.high, s.low+x.low+y.low)
}

func (x wide) times(y wide) wide {
	high := float64(x.high * y.high)
	return sum(high, math.FMA(x.high, y.high, -high)+x.high*y.low+x.low*y.high)
}

// timesLn2 returns n × log(2).
func timesLn2(n float64) wide {
	const high = 0x1.62e42fefa39efp-1
	return wide{high, math.Ln2 - high}.times(wide{high: n})
}

func exp(x wide) float64 {
	twos := math.Round(x.high / math.Ln2)
	result := expm1(x.plus(timesLn2(-twos))).plus(wide{high: 1})
	return math.Ldexp(result.high, int(twos))
}

// expm1 returns e^x - 1 for a small x. It sums Taylor's series for a fraction of x, and then doubles the argument repeatedly.
func expm1(x wide) wide {
	const halvings = 6
	x = wide{x.high / (1 << halvings), x.low / (1 << halvings)}
	h := x.high
	tail := h * (1.0/6 + h*(1.0/24+h*(1.0/120+h*(1.0/720+h*(1.0/5040+h/40320)))))
	result := x.plus(x.times(x).times(sum(0.5, tail)))
	for range halvings {
		result = result.times(result).plus(wide{2 * result.high, 2 * result.low})
	}
	return result
}

// log improves the result of package math by one step of Newton's method.
func log(x float64) wide {
	fraction, twos := math.Frexp(x)
	if fraction < math.Sqrt2/2 {
		fraction *= 2
		twos--
	}
	estimate := math.Log(fraction)
	excess := expm1(wide{high: estimate}).plus(wide{high: 1 - fraction})
	return sum(estimate, -excess.high/fraction).plus(timesLn2(float64(twos)))
}
