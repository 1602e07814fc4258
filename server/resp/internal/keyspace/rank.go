package keyspace

import (
	"encoding/binary"
	"math/bits"

	"github.com/cespare/xxhash/v2"
)

// A replica lists the keys of a slot by their ranks, see lru.Cache.Rank. The first bit of a rank divides the slot into two halves, and the
// next 51 bits are the offset of a cursor. So each half is sorted by offset.
//
// A native scan continues behind a key, which need not exist. To begin at an offset, the node computes a key with the rank before it.

// rankRotation is by how many bits a key's hash is rotated to its rank.
const rankRotation = 12

type rank uint64

func rankOf(key []byte) rank { return rank(bits.RotateLeft64(xxhash.Sum64(key), rankRotation)) }

// firstRank returns the lowest rank with an offset in half 0 or 1.
func firstRank(half int, offset uint64) rank { return rank(half)<<63 | rank(offset)<<rankRotation }

func (r rank) half() int      { return int(r >> 63) }
func (r rank) offset() uint64 { return uint64(r>>rankRotation) & maxOffset }

// keyBefore returns a key behind which a native scan continues with r. For the lowest rank, that is the empty key.
func (r rank) keyBefore() []byte {
	if r == 0 {
		return nil
	}
	return keyWithHash(bits.RotateLeft64(uint64(r-1), -rankRotation))
}

// keyWithHash inverts XXH64, which is a bijection on inputs of eight bytes.
func keyWithHash(h uint64) []byte {
	const (
		// The inverses of XXH64's first three primes, modulo 2^64.
		inverse1, inverse2, inverse3 = 0x0887493432badb37, 0x0ba79078168d4baf, 0xe9e9f4c41d6df849
		prime4, prime5               = 0x85ebca77c2b2ae63, 0x27d4eb2f165667c5
		length                       = 8
	)
	h ^= h >> 32
	h *= inverse3
	h ^= h>>29 ^ h>>58
	h *= inverse2
	h ^= h >> 33
	h = bits.RotateLeft64((h-prime4)*inverse1, -27)
	h ^= prime5 + length
	h = bits.RotateLeft64(h*inverse1, -31) * inverse2
	return binary.LittleEndian.AppendUint64(nil, h)
}
