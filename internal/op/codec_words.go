package op

import "encoding/binary"

func WordAt(b []byte, i int) uint64 { return binary.BigEndian.Uint64(b[8*i:]) }

func Words(all ...uint64) (b []byte) {
	for _, w := range all {
		b = binary.BigEndian.AppendUint64(b, w)
	}
	return b
}
