package library

import (
	"strings"
)

const decimalDigits = "0123456789"

func isDigit(b byte) bool { return '0' <= b && b <= '9' }

func hasPrefixFold(s, prefix string) bool {
	return len(s) >= len(prefix) && strings.EqualFold(s[:len(prefix)], prefix)
}

func skipSign(s string) string {
	if first := byteAt(s, 0); first == '-' || first == '+' {
		return s[1:]
	}
	return s
}

// numberLength returns how many bytes C's strtod reads at the start of s.
func numberLength(s string) int {
	unsigned := skipSign(s)
	sign := len(s) - len(unsigned)
	if hasPrefixFold(unsigned, "0x") {
		if n := numeralLength(unsigned[2:], decimalDigits+"abcdefABCDEF", "p"); n > 0 {
			return sign + 2 + n
		}
	}
	if n := numeralLength(unsigned, decimalDigits, "e"); n > 0 {
		return sign + n
	}
	for _, word := range []string{"infinity", "inf", "nan"} {
		if hasPrefixFold(unsigned, word) {
			return sign + len(word)
		}
	}
	return 0
}

// numeralLength returns the length of the digits, fraction and exponent at the start of s.
func numeralLength(s, digits, exponentLetter string) int {
	rest := strings.TrimLeft(s, digits)
	if fraction, ok := strings.CutPrefix(rest, "."); ok {
		rest = strings.TrimLeft(fraction, digits)
	}
	if mantissa := s[:len(s)-len(rest)]; mantissa == "" || mantissa == "." {
		return 0
	}
	if hasPrefixFold(rest, exponentLetter) {
		if exponent := skipSign(rest[1:]); isDigit(byteAt(exponent, 0)) {
			rest = strings.TrimLeft(exponent, decimalDigits)
		}
	}
	return len(s) - len(rest)
}

// isJSONNumber reports whether a number is decimal and finite, and has neither a plus sign nor a leading zero.
func isJSONNumber(s string) bool {
	s = strings.TrimPrefix(s, "-")
	if byteAt(s, 0) == '0' {
		return !isDigit(byteAt(s, 1)) && !hasPrefixFold(s, "0x")
	}
	return isDigit(byteAt(s, 0)) || byteAt(s, 0) == '.'
}
