package tree

import (
	"encoding/binary"
	"fmt"
	"testing"
)

// BenchmarkPut replaces elements of trees of several sizes.
func BenchmarkPut(b *testing.B) {
	for _, size := range []int{10, 1000, 100_000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			tree := New(memory{})
			key, value := make([]byte, 8), make([]byte, 32)
			put := func(i int) {
				binary.BigEndian.PutUint64(key, uint64(i)*0x9e3779b97f4a7c15)
				tree.Put(key, value)
			}
			for i := range size {
				put(i)
			}
			i := 0
			for b.Loop() {
				put(i * 7919 % size)
				i++
			}
		})
	}
}
