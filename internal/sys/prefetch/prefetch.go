// Package prefetch asks the processor for memory that will be needed soon. Unlike a load, that holds up no later instruction, so many cache
// misses overlap. It has no other effect: it reads nothing, and any pointer will do, even nil.
package prefetch

import "unsafe"

// Value prefetches *p.
func Value[T any](p *T) { lines(unsafe.Pointer(p), unsafe.Sizeof(*p)) }

// Slice prefetches the elements of s.
func Slice[T any](s []T) {
	var element T
	lines(unsafe.Pointer(unsafe.SliceData(s)), uintptr(len(s))*unsafe.Sizeof(element))
}
