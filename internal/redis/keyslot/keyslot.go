// Package keyslot maps keys to the hash slots of Redis Cluster. op.Hash has Ringraft's own slots.
package keyslot

import "bytes"

// Count is the number of slots.
const Count = 16384

// Of returns the CRC-16 (XMODEM) of a key's hash tag, or of the whole key if it has none, as a slot.
func Of(key []byte) uint16 {
	var sum uint16
	rest := hashTag(key)
	for ; len(rest) >= 8; rest = rest[8:] {
		tail := sums[5][rest[2]] ^ sums[4][rest[3]] ^ sums[3][rest[4]] ^ sums[2][rest[5]] ^ sums[1][rest[6]] ^ sums[0][rest[7]]
		sum = tail ^ sums[7][rest[0]^byte(sum>>8)] ^ sums[6][rest[1]^byte(sum)]
	}
	for ; len(rest) >= 4; rest = rest[4:] {
		sum = sums[3][rest[0]^byte(sum>>8)] ^ sums[2][rest[1]^byte(sum)] ^ sums[1][rest[2]] ^ sums[0][rest[3]]
	}
	for _, b := range rest {
		sum = sum<<8 ^ sums[0][b^byte(sum>>8)]
	}
	return sum % Count
}

// sums[n][b] is the CRC of the byte b and n zeros. The lookups for several bytes then do not wait for each other.
var sums = func() (table [8][256]uint16) {
	for b := range 256 {
		sum := uint16(b) << 8
		for n := range table {
			x := sum>>8 ^ sum>>12
			sum = sum<<8 ^ x<<12 ^ x<<5 ^ x
			table[n][b] = sum
		}
	}
	return table
}()

func hashTag(key []byte) []byte {
	open := bytes.IndexByte(key, '{')
	if open < 0 {
		return key
	}
	tag := key[open+1:]
	if n := bytes.IndexByte(tag, '}'); n > 0 {
		return tag[:n]
	}
	return key
}
