package resp

import (
	"encoding/binary"
	"hash/crc64"

	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// FUNCTION DUMP and RESTORE use the format of Redis, so libraries can be carried between the two: for each library a byte and its text,
// and at the end the version of the format and a checksum. The texts of Redis may be compressed.

const (
	dumpedLibrary = 0xf5
	// dumpVersion is that of Redis 7.0. Texts have had the same form since version 10.
	dumpVersion = 10
	dumpEnd     = 2 + 8 // bytes of version and checksum

	errDump = wire.Error("ERR DUMP payload version or checksum are wrong")
)

// checksum is the CRC-64 of Redis: the polynomial of Jones, without the inversions of package crc64.
func checksum(b []byte) uint64 {
	const jones = 0x95ac9329ac4bc9b5
	return ^crc64.Update(^uint64(0), crc64.MakeTable(jones), b)
}

func dumpLibraries(texts []string) (b []byte) {
	for _, text := range texts {
		b = append(b, dumpedLibrary, 0x80) // a length of four bytes follows
		b = append(binary.BigEndian.AppendUint32(b, uint32(len(text))), text...)
	}
	b = binary.LittleEndian.AppendUint16(b, dumpVersion)
	return binary.LittleEndian.AppendUint64(b, checksum(b))
}

func restoreLibraries(b []byte) (texts []string, err error) {
	if len(b) < dumpEnd || checksum(b[:len(b)-8]) != binary.LittleEndian.Uint64(b[len(b)-8:]) {
		return nil, errDump
	}
	b = b[:len(b)-dumpEnd]
	for len(b) > 0 {
		if b[0] != dumpedLibrary {
			return nil, wire.Error("ERR given type is not a function")
		}
		text, rest, ok := dumpedText(b[1:])
		if !ok {
			return nil, wire.Error("ERR Failed loading library data")
		}
		texts, b = append(texts, string(text)), rest
	}
	return texts, nil
}

// dumpedText returns the text at the beginning of b, and what follows.
func dumpedText(b []byte) (text, rest []byte, ok bool) {
	const compressed = 0xc3
	packed := len(b) > 0 && b[0] == compressed
	if packed {
		b = b[1:]
	}
	n, b, ok := dumpedLength(b)
	size := n
	if packed && ok {
		size, b, ok = dumpedLength(b)
	}
	if !ok || n > len(b) {
		return nil, nil, false
	}
	text, rest = b[:n], b[n:]
	if packed {
		text, ok = decompress(text, size)
	}
	return text, rest, ok
}

func dumpedLength(b []byte) (n int, rest []byte, ok bool) {
	switch {
	case len(b) > 0 && b[0] < 0x40:
		return int(b[0]), b[1:], true
	case len(b) > 1 && b[0] < 0x80:
		return int(b[0]&0x3f)<<8 | int(b[1]), b[2:], true
	case len(b) > 4 && b[0] == 0x80:
		return int(binary.BigEndian.Uint32(b[1:])), b[5:], true
	}
	return 0, nil, false
}

// maxDumped is how long a text may be at most. A few bytes could stand for very many.
const maxDumped = 1 << 20

// decompress reads LZF: runs of bytes, and copies of what came before.
func decompress(b []byte, size int) (text []byte, ok bool) {
	if size > maxDumped {
		return nil, false
	}
	text = make([]byte, 0, size)
	for len(b) > 0 {
		n := int(b[0]) >> 5
		if n == 0 {
			n = int(b[0]) + 1
			if n > len(b)-1 || len(text)+n > size {
				return nil, false
			}
			text, b = append(text, b[1:1+n]...), b[1+n:]
			continue
		}
		back := int(b[0]&0x1f) << 8
		if b = b[1:]; n == 7 && len(b) > 0 {
			n, b = n+int(b[0]), b[1:]
		}
		if len(b) == 0 {
			return nil, false
		}
		from := len(text) - back - int(b[0]) - 1
		b = b[1:]
		if from < 0 || len(text)+n+2 > size {
			return nil, false
		}
		for i := range n + 2 { // the copy may overlap with itself
			text = append(text, text[from+i])
		}
	}
	return text, len(text) == size
}
