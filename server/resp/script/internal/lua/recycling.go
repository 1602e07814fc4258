package lua

// Most runs are short, and make a few hundred objects. A state keeps the first objects of a run, and gives them to the next one. They are
// then still in the processor's cache, and Go has less garbage.
//
// A kept object stays alive, with all that it refers to. That is harmless until the first census, because all memory counts until then.
// The census ends recycling for its run, and leaves the objects to Go's collector.

import (
	"strings"

	"github.com/ringraft/ringraft/internal/sys/longcopy"
)

// These bounds keep a state's recycled memory below 200 KiB.
const (
	recycledObjects = 128 // of each type
	recycledSlices  = 64  // of each type
	recycledLength  = 16  // elements of a slice

	// Strings of up to shortText bytes share blocks of textBlock bytes.
	shortText = 128
	textBlock = 2 << 10
)

// recycler has the kept memory of a state. Its zero value keeps nothing.
type recycler struct {
	texts     objectPool[text]
	tables    objectPool[Table]
	functions objectPool[function]
	upvalues  objectPool[upvalue]
	arrays    slicePool[Value]
	nodes     slicePool[node]
	captures  slicePool[*upvalue]
	block     *strings.Builder // is never overwritten, because the host keeps strings
}

// reset ends the life of all kept objects, and begins to recycle.
func (r *recycler) reset() {
	r.texts.reset()
	r.tables.reset()
	r.functions.reset()
	r.upvalues.reset()
	r.arrays.reset()
	r.nodes.reset()
	r.captures.reset()
	if r.block == nil {
		r.block = new(strings.Builder)
	}
}

// stop keeps nothing until the next reset. All objects stay valid.
func (r *recycler) stop() { *r = recycler{} }

// stringOf returns a copy of bytes.
func (r *recycler) stringOf(bytes []byte) string {
	if r.block == nil || len(bytes) > shortText {
		return longcopy.String(bytes)
	}
	if len(bytes) > r.block.Cap()-r.block.Len() {
		r.block.Reset()
		r.block.Grow(textBlock)
	}
	start := r.block.Len()
	r.block.Write(bytes)
	return r.block.String()[start:]
}

// objectPool hands out zeroed objects. Each is an allocation of its own, so that a live one keeps no dead one from being freed.
type objectPool[T any] struct {
	kept []*T
	used int
}

func (p *objectPool[T]) take() *T {
	if p.used == len(p.kept) {
		return new(T)
	}
	kept := &p.kept[p.used]
	p.used++
	if *kept == nil {
		*kept = new(T)
	}
	return *kept
}

func (p *objectPool[T]) reset() {
	if p.kept == nil {
		p.kept = make([]*T, recycledObjects)
	}
	var zero T
	for _, object := range p.kept[:p.used] {
		*object = zero
	}
	p.used = 0
}

// slicePool is an objectPool for slices.
type slicePool[T any] struct {
	kept [][]T
	used int
}

func (p *slicePool[T]) take(length int) []T {
	if length == 0 {
		return nil
	}
	if p.used == len(p.kept) || length > recycledLength {
		return make([]T, length)
	}
	kept := &p.kept[p.used]
	p.used++
	if cap(*kept) < length {
		*kept = make([]T, length)
	}
	*kept = (*kept)[:length]
	return (*kept)[:length:length]
}

func (p *slicePool[T]) reset() {
	if p.kept == nil {
		p.kept = make([][]T, recycledSlices)
	}
	for _, slice := range p.kept[:p.used] {
		clear(slice)
	}
	p.used = 0
}
