package transport

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

const (
	version       = 1  // the newest version that this end supports
	oldestVersion = 1  // the oldest one
	lengthSize    = 4  // bytes of the length field; the length does not include them
	headerSize    = 16 // bytes before the body
	minLength     = headerSize - lengthSize
	maxLength     = minLength + maxRequest
	maxRequest    = op.MaxTxnBytes + 1<<20 // bytes of a body, see checkSize
)

// checkSize refuses a request of too many bytes. Only a transaction with an id can exceed a log entry: its coordinator divides it.
func checkSize(o op.Op, size int) *op.Error {
	most := op.MaxMessage
	if txn, ok := o.(txnop.Txn); ok && txn.Spans() {
		most = maxRequest
	}
	if size > most {
		return op.Invalid("request", "has %d bytes; the limit is %d", size, most)
	}
	return nil
}

type kind uint8

const (
	kindRequest  kind = 1
	kindResponse kind = 2
	kindGoodbye  kind = 3
)

// frame is one message. Its checksum is correct.
type frame struct {
	kind kind
	id   uint32
	body []byte
}

// frameError is an error in the frames. After it, the stream cannot be read any more.
type frameError struct {
	field   string
	message string // says the bound
}

func (e *frameError) Error() string { return e.field + ": " + e.message }

func breach(field, format string, args ...any) error {
	return &frameError{field: field, message: fmt.Sprintf(format, args...)}
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// begin appends room for a header. Append the body next, and complete the frame with seal.
func begin(b []byte) []byte {
	var room [headerSize]byte
	return append(b, room[:]...)
}

// seal completes a frame that was started with begin. The body may have at most maxRequest
// bytes.
func seal(f []byte, k kind, id uint32) {
	binary.BigEndian.PutUint32(f, uint32(len(f)-lengthSize))
	f[4], f[5], f[6], f[7] = version, byte(k), 0, 0
	binary.BigEndian.PutUint32(f[8:], id)
	sum := crc32.Update(crc32.Checksum(f[4:12], castagnoli), castagnoli, f[headerSize:])
	binary.BigEndian.PutUint32(f[12:], sum)
}

// appendResult appends a frame with res.
func appendResult(b []byte, k kind, id uint32, res *op.Result) []byte {
	start := len(b)
	b = res.AppendTo(begin(b))
	seal(b[start:], k, id)
	return b
}

// parseLength returns the size of the frame that starts with b.
func parseLength(b []byte) (size int, err error) {
	length := binary.BigEndian.Uint32(b)
	if length < minLength || length > maxLength {
		return 0, breach("length", "is %d; it must lie between %d and %d", length, minLength, maxLength)
	}
	return lengthSize + int(length), nil
}

// header is the content of a frame's header.
type header struct {
	kind kind
	id   uint32
	sum  uint32 // the checksum in the header
	part uint32 // the checksum of the header's part, before the body
}

// parseHeader checks the header. The type must be between least and most.
func parseHeader(b []byte, least, most kind) (header, error) {
	if newest, oldest := int(b[4]), int(b[4])-int(b[6]); newest < oldestVersion || oldest > version {
		return header{}, foreignVersion(oldest, newest, least)
	}
	if k := kind(b[5]); k < least || k > most {
		return header{}, breach("type", "is %d; it must lie between %d and %d", k, least, most)
	}
	if b[7] != 0 {
		return header{}, breach("reserved", "is %d; it must be 0", b[7])
	}
	return header{
		kind: kind(b[5]),
		id:   binary.BigEndian.Uint32(b[8:]),
		sum:  binary.BigEndian.Uint32(b[12:]),
		part: crc32.Checksum(b[4:12], castagnoli),
	}, nil
}

// foreignVersion returns the error for a version that this end does not support. Only nodes read
// requests.
func foreignVersion(oldest, newest int, reads kind) error {
	there, here := "client", "node"
	if reads != kindRequest {
		there, here = here, there
	}
	return breach("version", "the %s speaks versions %d to %d, the %s %d to %d", there, oldest, newest, here, oldestVersion, version)
}

func (h *header) verify(body []byte) error {
	if got := crc32.Update(h.part, castagnoli, body); got != h.sum {
		return breach("checksum", "is %08x; the frame's bytes give %08x", h.sum, got)
	}
	return nil
}

// parseRequest returns the request at the beginning of b, and the size of its frame. ok is false if
// the frame is incomplete or wrong.
func parseRequest(b []byte) (id uint32, body []byte, size int, ok bool) {
	if len(b) < headerSize {
		return 0, nil, 0, false
	}
	length := binary.BigEndian.Uint32(b)
	if length < minLength || length > uint32(len(b)-lengthSize) {
		return 0, nil, 0, false
	}
	h, err := parseHeader(b, kindRequest, kindRequest)
	if err != nil {
		return 0, nil, 0, false
	}
	size = lengthSize + int(length)
	body = b[headerSize:size]
	return h.id, body, size, h.verify(body) == nil
}
