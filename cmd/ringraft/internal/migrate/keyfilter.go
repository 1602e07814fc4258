package migrate

import (
	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/redis/database"
)

// filterBits is the size of a keyFilter. A false positive only costs time.
const filterBits = 1 << 27

// keyFilter is a Bloom filter of keys, in whichever database. It has the same answers in each process. The zero value is empty.
type keyFilter struct {
	words []uint64
}

func (f *keyFilter) isEmpty() bool { return f.words == nil }

// add takes each argument for a key.
func (f *keyFilter) add(args [][]byte) {
	if f.words == nil {
		f.words = make([]uint64, filterBits/64)
	}
	for _, arg := range args {
		word, mask := bitsOf(arg)
		f.words[word] |= mask
	}
}

func (f *keyFilter) has(key []byte) bool {
	if f.words == nil {
		return false
	}
	word, mask := bitsOf(key)
	return f.words[word]&mask == mask
}

// bitsOf chooses bits of one word, so a key costs one cache miss.
func bitsOf(key []byte) (word, mask uint64) {
	sum := hashOfName(key)
	return sum % (filterBits / 64), 1<<(sum>>40%64) | 1<<(sum>>48%64) | 1<<(sum>>56%64)
}

// hashOfName ignores the prefixes of databases. In database 0, such a prefix means a key of another one.
func hashOfName(key []byte) uint64 {
	for {
		db, name := database.Split(key)
		if db == 0 {
			return xxhash.Sum64(key)
		}
		key = name
	}
}
