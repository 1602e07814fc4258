package longcopy

import (
	"strings"
	"testing"
)

func TestCopiesAreWhole(t *testing.T) {
	t.Parallel()
	for _, length := range []int{0, step, step + 1, 2*step + 3} {
		text := strings.Repeat("abcdefg", length/7+1)[:length]
		if got := String(Append([]byte("head"), text)); got != "head"+text {
			t.Errorf("a copy of %d bytes differs, and has %d", length, len(got)-len("head"))
		}
		original := []byte(text)
		clone := Clone(original)
		clear(original)
		if string(clone) != text {
			t.Errorf("a clone of %d bytes differs, and has %d", length, len(clone))
		}
	}
}
