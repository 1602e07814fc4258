// Package number reads and writes numbers as Redis does.
package number

import (
	"bytes"
	"math"
	"math/big"
	"strconv"
	"strings"
)

// ParseInteger accepts only the form that strconv prints: no plus sign, no spaces, no leading
// zeros.
func ParseInteger(b []byte) (int64, bool) {
	n, digits := leadingDigits(b)
	switch {
	case digits > 0 && digits == len(b):
		return n, b[0] != '0' || len(b) == 1
	case len(b) == 0 || digits < mostDigits && b[0] != '-' && b[0] != '+': // strconv would allocate an error
		return 0, false
	}
	n, err := strconv.ParseInt(string(b), 10, 64)
	return n, err == nil && string(b) == strconv.FormatInt(n, 10)
}

// mostDigits is how many digits always fit into an int64.
const mostDigits = 18

// leadingDigits returns the value and the number of the first digits, up to mostDigits.
func leadingDigits(b []byte) (n int64, digits int) {
	for _, c := range b[:min(len(b), mostDigits)] {
		if c < '0' || c > '9' {
			break
		}
		n = 10*n + int64(c-'0')
		digits++
	}
	return n, digits
}

// INCRBYFLOAT calculates with the numbers of an 80-bit float, as Redis does: a mantissa of 64 bits,
// and an exponent between these bounds.
const (
	floatPrecision = 64
	maxFloatExp    = 16384
	minFloatExp    = -16445
	maxFloatText   = 256     // bytes
	maxSumText     = 5 << 10 // bytes; a sum has no exponent, so up to 4,933 digits
)

// ParseFloat parses a number. It may be infinite.
func ParseFloat(b []byte) (*big.Float, bool) { return parseFloat(b, maxFloatText) }

// ParseSum is ParseFloat for a stored number, which can be as long as a result of AddFloats.
func ParseSum(b []byte) (*big.Float, bool) { return parseFloat(b, maxSumText) }

func parseFloat(b []byte, longest int) (*big.Float, bool) {
	text := strings.ToLower(string(b))
	if len(b) == 0 || len(b) > longest || strings.ContainsAny(text, "_po \t\n\r") || bytes.HasPrefix(bytes.TrimLeft(b, "+-"), []byte("0b")) {
		return nil, false
	}
	switch strings.TrimLeft(text, "+-") {
	case "inf", "infinity":
		return new(big.Float).SetInf(text[0] == '-'), len(text)-len(strings.TrimLeft(text, "+-")) <= 1
	}
	f, _, err := big.ParseFloat(text, 0, floatPrecision, big.ToNearestEven)
	if err != nil {
		return nil, false
	}
	return bounded(f), true
}

// bounded rounds f to an 80-bit float.
func bounded(f *big.Float) *big.Float {
	switch exp := f.MantExp(nil); {
	case f.IsInf() || exp > maxFloatExp:
		return new(big.Float).SetInf(f.Signbit())
	case exp < minFloatExp:
		return new(big.Float).SetPrec(floatPrecision)
	}
	return f
}

// AddFloats returns the sum as text. It returns false if the sum is infinite.
func AddFloats(a, b *big.Float) (string, bool) {
	if a.IsInf() || b.IsInf() {
		return "", false
	}
	sum := bounded(new(big.Float).SetPrec(floatPrecision).Add(a, b))
	if sum.IsInf() {
		return "", false
	}
	text := strings.TrimRight(sum.Text('f', 17), "0")
	if text = strings.TrimSuffix(text, "."); text == "-0" {
		text = "0"
	}
	return text, true
}

// ParseScore parses a number of 64 bits. It may be infinite.
func ParseScore(b []byte) (float64, bool) {
	if n, digits := leadingDigits(b); digits > 0 && digits == len(b) {
		return float64(n), true
	}
	if len(b) == 0 || len(b) > maxFloatText || bytes.ContainsAny(b, "_ \t\n\r") {
		return 0, false
	}
	n, err := strconv.ParseFloat(string(b), 64)
	return n, (err == nil || math.IsInf(n, 0)) && !math.IsNaN(n)
}

// Plain numbers have no exponent if it would be between these bounds.
const (
	mostZeros  = 7
	leastPoint = -7
)

// AppendScore appends the shortest text that reads as n.
func AppendScore(b []byte, n float64) []byte {
	if math.Abs(n) < 1<<62 && n == math.Trunc(n) {
		return strconv.AppendInt(b, int64(n), 10)
	}
	if math.IsInf(n, 0) {
		if n < 0 {
			b = append(b, '-')
		}
		return append(b, "inf"...)
	}
	digits, exponent, _ := strings.Cut(strconv.FormatFloat(math.Abs(n), 'e', -1, 64), "e")
	digits = strings.Replace(digits, ".", "", 1)
	first, _ := strconv.Atoi(exponent) // of the first digit
	last := first - len(digits) + 1    // of the last one
	if n == 0 || last >= 0 && first < len(digits)+mostZeros || last < 0 && (last > leastPoint || max(first, -first) < 4) {
		return strconv.AppendFloat(b, n, 'f', -1, 64)
	}
	if n < 0 {
		b = append(b, '-')
	}
	if b = append(b, digits[0]); len(digits) > 1 {
		b = append(append(b, '.'), digits[1:]...)
	}
	if b = append(b, 'e'); first >= 0 {
		b = append(b, '+')
	}
	return strconv.AppendInt(b, int64(first), 10)
}
