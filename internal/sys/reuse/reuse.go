// Package reuse marks the places where an owner takes memory back to use it again.
//
// A reader that keeps such memory too long usually still finds the right bytes, and gets another request's once in millions of times. With
// the build tag poison, these functions overwrite the memory, so the reader gets wrong bytes every time. Without the tag, the compiler
// removes that work. See docs/internals/testing.md#reused-memory.
package reuse

// pattern is the byte that overwrites memory. A run of it is neither text, nor a number, nor a valid length.
const pattern = 0xdb

// Poison declares that nobody may read the contents of b any more.
func Poison(b []byte) {
	if Poisoning {
		overwrite(b)
	}
}

// Empty returns s[:0]. Nobody may read the old elements any more.
func Empty[S ~[]E, E any](s S) S {
	if Poisoning {
		overwrite(s)
	}
	return s[:0]
}

// Replace returns append(old[:0], next...). The two may overlap.
func Replace(old, next []byte) []byte {
	if Poisoning {
		return replace(old, next)
	}
	return append(old[:0], next...)
}

func replace(old, next []byte) []byte {
	copied := append(old[:0], next...)
	switch {
	case len(next) > cap(old):
		overwrite(old)
	case len(next) < len(old):
		overwrite(old[len(next):])
	}
	return copied
}

// overwrite fills bytes with the pattern, and other elements with their zero value.
func overwrite[E any](s []E) {
	b, isBytes := any(s).([]byte)
	if !isBytes || len(b) == 0 {
		clear(s)
		return
	}
	b[0] = pattern
	for filled := 1; filled < len(b); filled *= 2 {
		copy(b[filled:], b[:filled])
	}
}
