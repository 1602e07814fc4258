// Package cachevalue generates values like those of a cache: objects whose field names repeat, and whose contents differ.
package cachevalue

import (
	"fmt"
	"math/rand/v2"
)

// Model is a kind of object. The values of one model shrink well with its dictionary, and hardly without it, or with that of another.
type Model uint64

// fields is how many a model has. A longer value repeats them.
const fields = 16

// Value returns the object with a number. It has this length, and is printable.
func (m Model) Value(number uint64, length int) []byte {
	contents := rand.New(rand.NewPCG(uint64(m), number))
	source := new(rand.PCG)
	names := rand.New(source)
	b := make([]byte, 0, length+64)
	for field := 0; len(b) < length; field++ {
		if field%fields == 0 {
			source.Seed(uint64(m), 1<<63)
		}
		b = append(b, '"')
		for range 20 + names.IntN(16) {
			b = append(b, byte('a'+names.IntN(26)))
		}
		b = fmt.Appendf(b, `":%d,`, contents.IntN(10_000))
	}
	return b[:length]
}

// Values returns the objects with the first numbers.
func (m Model) Values(count, length int) (values [][]byte) {
	for number := range uint64(count) {
		values = append(values, m.Value(number, length))
	}
	return values
}

// Noise returns bytes that do not shrink.
func Noise(number uint64, length int) []byte {
	random := rand.New(rand.NewPCG(number, 0))
	b := make([]byte, length)
	for i := range b {
		b[i] = byte(random.Uint32())
	}
	return b
}
