package rdb

import "encoding/binary"

// StringPayload is [Dialect.Payload] for a string that is too long for a copy.
type StringPayload struct {
	head   []byte
	length int // of the string
	read   func(at int, into []byte)
	tail   []byte
}

// NewStringPayload reads the string once, for the checksum. read copies its bytes from a position on.
func NewStringPayload(length int, read func(at int, into []byte)) *StringPayload {
	const version = 9
	head := appendLength([]byte{typeString}, length)
	crc := checksum(0, head)
	window := make([]byte, 64<<10)
	for at := 0; at < length; at += len(window) {
		part := window[:min(len(window), length-at)]
		read(at, part)
		crc = checksum(crc, part)
	}
	tail := binary.LittleEndian.AppendUint16(nil, version)
	tail = binary.LittleEndian.AppendUint64(tail, checksum(crc, tail))
	return &StringPayload{head: head, length: length, read: read, tail: tail}
}

// Len returns the length of the payload in bytes.
func (p *StringPayload) Len() int { return len(p.head) + p.length + len(p.tail) }

// Read copies the payload's bytes from a position on.
func (p *StringPayload) Read(at int, into []byte) {
	done := copy(into, p.head[min(at, len(p.head)):])
	from := max(at-len(p.head), 0)
	count := min(len(into)-done, p.length-from)
	if count > 0 {
		p.read(from, into[done:done+count])
		done += count
	}
	copy(into[done:], p.tail[max(from-p.length, 0):])
}
