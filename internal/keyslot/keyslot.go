// Package keyslot maps keys to the hash slots of Redis Cluster. Ringraft's own slots differ, see op.SlotOf.
package keyslot

import "bytes"

// Count is the number of slots.
const Count = 16384

// Of returns the CRC-16 (XMODEM) of a key's hash tag, or of the whole key if it has none, as a slot.
func Of(key []byte) uint16 {
	var sum uint16
	for _, b := range hashTag(key) {
		x := sum>>8 ^ uint16(b)
		x ^= x >> 4
		sum = sum<<8 ^ x<<12 ^ x<<5 ^ x
	}
	return sum % Count
}

func hashTag(key []byte) []byte {
	_, tag, _ := bytes.Cut(key, []byte("{"))
	if n := bytes.IndexByte(tag, '}'); n > 0 {
		return tag[:n]
	}
	return key
}
