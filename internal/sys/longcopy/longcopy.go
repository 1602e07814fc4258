// Package longcopy copies long values in steps. Go cannot interrupt one copy. So a garbage collection that begins during a copy of hundreds
// of megabytes would stop the whole node until its end, heartbeats included.
package longcopy

import (
	"runtime"
	"slices"
	"strings"
)

// step is how many bytes are copied at once.
const step = 1 << 20

// spare is the room behind a long text, in bytes. Without it, the short fields that follow would have everything copied again.
const spare = 8 << 10

// Append is the built-in append.
func Append[Text ~string | ~[]byte](b []byte, text Text) []byte {
	if len(text) <= step {
		return append(b, text...)
	}
	return appendInSteps(b, text)
}

func appendInSteps[Text ~string | ~[]byte](b []byte, text Text) []byte {
	if cap(b)-len(b) < len(text) { // append would also clear the rest at once
		b = Append(make([]byte, 0, len(b)+len(b)/4+len(text)+spare), b)
	}
	for len(text) > 0 {
		n := min(len(text), step)
		b = append(b, text[:n]...)
		text = text[n:]
		runtime.Gosched()
	}
	return b
}

// Clone is bytes.Clone.
func Clone(b []byte) []byte {
	if len(b) <= step {
		return slices.Clone(b)
	}
	return appendInSteps(make([]byte, 0, len(b)), b)
}

// Join returns the parts in one piece.
func Join(parts [][]byte) []byte {
	size := 0
	for _, part := range parts {
		size += len(part)
	}
	whole := make([]byte, 0, size)
	for _, part := range parts {
		whole = Append(whole, part)
	}
	return whole
}

// String is the conversion to a string.
func String(b []byte) string {
	if len(b) <= step {
		return string(b)
	}
	var text strings.Builder
	text.Grow(len(b))
	for part := range slices.Chunk(b, step) {
		text.Write(part)
		runtime.Gosched()
	}
	return text.String()
}
