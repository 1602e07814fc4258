package number

import (
	"math"
	"strconv"
	"testing"
)

func TestShortCutsAgreeWithStrconv(t *testing.T) {
	for _, sign := range []string{"", "-", "+", "--"} {
		for _, rest := range []string{
			"", "0", "00", "007", "7", "10", "1x", "x", "1.5", "1e3", "000000012345", "9007199254740993", "999999999999999999", "1000000000000000000",
			"9223372036854775807", "9223372036854775808", "99999999999999999999x", "123e4567-e89b-12d3-a456-426614174000",
		} {
			text := sign + rest
			want, err := strconv.ParseInt(text, 10, 64)
			wantOK := err == nil && text == strconv.FormatInt(want, 10)
			if got, ok := ParseInteger([]byte(text)); got != want || ok != wantOK {
				t.Errorf("integer %q: %d, %v; want %d, %v", text, got, ok, want, wantOK)
			}
			wantScore, err := strconv.ParseFloat(text, 64)
			if got, ok := ParseScore([]byte(text)); math.Float64bits(got) != math.Float64bits(wantScore) || ok != (err == nil) {
				t.Errorf("score %q: %v, %v; want %v, %v", text, got, ok, wantScore, err == nil)
			}
		}
	}
}
