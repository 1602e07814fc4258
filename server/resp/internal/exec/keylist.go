package exec

import (
	"bytes"
	"hash/maphash"
	"iter"

	"github.com/ringraft/ringraft/internal/data/prefixlock"
)

const (
	// listChunk is the size of a chunk of a keyList, in bytes. The longest key fits.
	listChunk = 128 << 10
	// listedCost is the memory of a key in a keyList, in bytes, without the key.
	listedCost = 40
)

// keyList is a set of keys in the order of their addition. It has no pointer per key. The zero value is empty.
type keyList struct {
	chunks    [][]byte
	positions map[uint64]int // by the hash of the key
	seed      maphash.Seed
}

// end returns a position behind all keys.
func (l *keyList) end() int {
	if len(l.chunks) == 0 {
		return 0
	}
	last := len(l.chunks) - 1
	return last*listChunk + len(l.chunks[last])
}

func (l *keyList) has(key []byte) bool {
	if len(l.positions) == 0 {
		return false
	}
	at, found := l.positions[maphash.Bytes(l.seed, key)]
	if !found {
		return false
	}
	listed, _, _ := prefixlock.Cut(l.chunks[at/listChunk][at%listChunk:])
	return bytes.Equal(listed, key)
}

// add returns false if the list has a key with the same hash.
func (l *keyList) add(key []byte) bool {
	const head = 4 // more than the bytes of a length
	if l.positions == nil {
		l.positions = map[uint64]int{}
		l.seed = maphash.MakeSeed()
	}
	hash := maphash.Bytes(l.seed, key)
	if _, taken := l.positions[hash]; taken {
		return false
	}
	if l.end()+head+len(key) > len(l.chunks)*listChunk {
		l.chunks = append(l.chunks, make([]byte, 0, listChunk))
	}
	l.positions[hash] = l.end()
	last := &l.chunks[len(l.chunks)-1]
	*last = prefixlock.Append(*last, key)
	return true
}

// since ranges over the keys that were added after end had returned a position.
func (l *keyList) since(position int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		offset := position % listChunk
		for _, chunk := range l.chunks[position/listChunk:] {
			for key := range prefixlock.All(chunk[offset:]) {
				if !yield(key) {
					return
				}
			}
			offset = 0
		}
	}
}

// truncate removes those keys.
func (l *keyList) truncate(position int) {
	if position == l.end() {
		return
	}
	for key := range l.since(position) {
		delete(l.positions, maphash.Bytes(l.seed, key))
	}
	last := position / listChunk
	l.chunks = l.chunks[:last+1]
	l.chunks[last] = l.chunks[last][:position%listChunk]
}
