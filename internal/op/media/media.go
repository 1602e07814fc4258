// Package media keeps the media type that came with a value. It stands in an attached
// record, written in the value's own entry, and holds a checksum of the value that it
// describes: if others have written the key since, without a word about types, it no
// longer counts. See docs/decisions/0034-kinds-and-the-gate.md.
package media

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"mime"

	"github.com/ringraft/ringraft/internal/op"
)

// MaxType is the length of the longest media type, in bytes.
const MaxType = 255

// Bytes is the media type of values without a known one.
const Bytes = "application/octet-stream"

// Check refuses text that is not a media type, or is too long.
func Check(text string) *op.Error {
	if len(text) > MaxType {
		return op.Invalid("media_type", "has %d bytes; the limit is %d", len(text), MaxType)
	}
	if _, _, err := mime.ParseMediaType(text); err != nil {
		return op.Invalid("media_type", "is %.64q: %v", text, err)
	}
	return nil
}

// Record returns the record for the media type of value.
func Record(text string, value []byte) []byte { return append(sum(value), text...) }

// Of returns the media type of value. record is what was stored with [Record]. If there is none, or
// it belongs to another value, the type is Bytes.
func Of(record, value []byte) string {
	if text, ok := bytes.CutPrefix(record, sum(value)); ok && len(text) > 0 {
		return string(text)
	}
	return Bytes
}

func sum(value []byte) []byte {
	return binary.BigEndian.AppendUint32(nil, crc32.Checksum(value, crc32.MakeTable(crc32.Castagnoli)))
}
