package script

import (
	"fmt"
	"strings"
	"testing"
)

// numberIn returns the value of an expression as text, or "error". The expression has a string as x.
func numberIn(t *testing.T, p *Pool, expression, x string) string {
	t.Helper()
	got, err := run(t, p, "local x = ARGV[1] return tostring("+expression+")", Invocation{Args: [][]byte{[]byte(x)}})
	if _, failed := got.(Failure); failed || err != nil {
		return "error"
	}
	return fmt.Sprint(got)
}

// The values in these tests are those of Redis 7.0.
func TestStringsBecomeNumbersAsInRedis(t *testing.T) {
	t.Parallel()
	p := NewPool()
	for x, want := range map[string]string{
		"0750": "750", "-010": "-10", "+08": "8", "0x10": "16", "-0X1f": "-31", "0x1.8": "1.5", "0x1p4": "16", "1e2": "100", "5.": "5", ".5": "0.5",
		" 5 ": "5", "\v5\r\n": "5", "5\x00x": "5", "inf": "inf", "-Infinity": "-inf", "1e999": "inf", "nan": "nan", "+nan": "nan",
		"0xffffffffffffffffff": "4.7223664828696e+21",
		"0b1":                  "error", "0o7": "error", "1_000": "error", "0x_1": "error", "": "error", " ": "error", "0x": "error", "1e": "error", "--5": "error", "1,5": "error",
	} {
		for _, expression := range []string{"x + 0", "0 + x", "x - '00'", "x * 1", "x / 1", "x ^ 1", "-(-x)", "tonumber(x) + 0", "math.max(x)"} {
			if got := numberIn(t, p, expression, x); got != want {
				t.Errorf("%s with x = %q is %s, want %s", expression, x, got, want)
			}
		}
	}
}

func TestNumbersInExpressions(t *testing.T) {
	t.Parallel()
	p := NewPool()
	for expression, want := range map[string]string{
		"0010": "10", "-0010 + 00010": "0", "1e999": "inf", "0xffffffffffffffffff": "4.7223664828696e+21", "x % 7": "3", "-7 % x": "3",
		"tonumber(x, 8)": "8", "tonumber(10, 16)": "16", "tonumber('0xff', 16)": "255", "tonumber('-1', 16)": "1.844674407371e+19",
		"tonumber('12', 2)": "nil", "tonumber(string.rep('z', 20), 36)": "1.844674407371e+19", "tonumber(10, 99)": "error", "tonumber({}, 16)": "error",
		"#string.rep('a', x)": "10", "string.format('%d', x)": "10", "bit.bor(x)": "10", "bit.tohex(255, '1.5')": "ff", "select(x, 1, 2, 3, 4, 5, 6, 7, 8, 9, 'j')": "j",
		"struct.unpack('c3c0', x .. 'abcdefghijkl')": "abcdefghij", "unpack({}, 'inf', 'inf')": "nil", "redis.setresp('3') or 1": "1",
		"(function() for i = x, 99 do return i end end)()":         "10",
		"x + setmetatable({}, {__add = function(a) return a end})": "010",
		"x + {}": "error",
	} {
		if got := numberIn(t, p, expression, "010"); got != want {
			t.Errorf("%s with x = \"010\" is %s, want %s", expression, got, want)
		}
	}
	if _, err := compile("return 1e+ "); err == nil || !strings.Contains(err.Error(), "malformed number") {
		t.Errorf("a malformed number: %v", err)
	}
}
