package transfer

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/datatype"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/lru"
)

// The size of a collection depends much on the length of its elements. So this file builds the pages, as a node would.

const (
	// stringPage is a little more than a page of a long string covers, in bytes. Pages of zeros are not stored.
	stringPage = 8 << 10
	pageKey    = 24 // bytes, at most
	// longestFlat is the length beyond which a write to a part of a string divides it into pages.
	longestFlat = 64 << 10
)

// Builder builds keys in memory. Only one goroutine may use it. The zero value works for [Builder.Cost].
type Builder struct {
	slot Slot
	flat bool // the cluster takes no string in pieces
}

func newBuilder(limits op.Limits) Builder {
	return Builder{flat: limits.MaxString() == limits.MaxValue}
}

// build applies the operations on one key to an empty slot.
func (b *Builder) build(ops []op.Op) *op.Error {
	b.slot.reset()
	for _, o := range ops {
		res := o.(op.Write).Apply(&b.slot)
		if res.Err != nil {
			return res.Err
		}
	}
	return nil
}

// image returns the operation that has the result of ops as an image.
func (b *Builder) image(name []byte, ops []op.Op) (op.Replace, *op.Error) {
	if err := b.build(ops); err != nil {
		return op.Replace{}, err
	}
	rec, found := b.slot.Lookup(name)
	if !found {
		return op.Replace{Key: name}, nil
	}
	return op.Replace{Key: name, Image: op.ImageOf(&b.slot, name, rec)}, nil
}

// Cost returns how many bytes of max-bytes a key takes. The parts of a large one are built apart, so their sum is an estimate.
func (b *Builder) Cost(k Key) int64 {
	name := k.Name()
	if k.Type == rdb.String {
		return b.stringCost(name, k)
	}
	var ops []op.Op
	for _, command := range Commands(name, k.Part, 0) {
		ops = append(ops, command)
	}
	_ = b.build(ops) // the cluster refuses it too
	size := b.slot.bytes()
	appends := k.Type == rdb.List || datatype.ByName(k.Type).Element == datatype.Entry
	switch {
	case k.From == 0 && !k.More:
	case appends:
		size += size / 256 // the inner pages above all parts
	default:
		size += size / 6 // parts that are merged leave their pages less full
	}
	return size
}

func (b *Builder) stringCost(name []byte, k Key) int64 {
	const mediaKey, mediaSum = 48, 4 // bytes, at most
	switch {
	case k.MediaType != "":
		return lru.Cost(len(name), len(k.Value)) + lru.Cost(mediaKey, mediaSum+len(k.MediaType))
	case !b.getsPages(k):
		return lru.Cost(len(name), len(k.Value))
	}
	pages := usedPages(k.Value)
	pages += pages/128 + 1
	return lru.Cost(len(name), pageKey) + int64(pages)*lru.Cost(pageKey, stringPage-32)
}

// getsPages reports whether the loader writes a string in pieces, so that it is stored in pages.
func (b *Builder) getsPages(k Key) bool {
	switch {
	case k.From > 0 || k.More || len(k.Value) > op.MaxValueLimit:
		return true
	case len(k.Value) <= longestFlat || b.flat || k.MediaType != "":
		return false
	}
	return usedPages(k.Value)*stringPage <= len(k.Value)/2
}

func usedPages(value []byte) (used int) {
	for page := range slices.Chunk(value, stringPage) {
		if page[0] != 0 || !isZero(page) {
			used++
		}
	}
	return used
}
