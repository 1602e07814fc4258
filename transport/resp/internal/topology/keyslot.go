package topology

import "bytes"

// SlotOf returns the slot of a key in Redis Cluster: the CRC-16 of its hash tag, or of the whole
// key if it has none.
func SlotOf(key []byte) uint16 {
	return crc16(hashTag(key)) % Slots
}

func hashTag(key []byte) []byte {
	_, tag, _ := bytes.Cut(key, []byte("{"))
	if n := bytes.IndexByte(tag, '}'); n > 0 {
		return tag[:n]
	}
	return key
}

// crc16 is the XMODEM variant: polynomial 0x1021, from 0.
func crc16(b []byte) (sum uint16) {
	for _, x := range b {
		sum ^= uint16(x) << 8
		for range 8 {
			if sum&0x8000 != 0 {
				sum = sum<<1 ^ 0x1021
			} else {
				sum <<= 1
			}
		}
	}
	return sum
}
