// Package sealed writes session tokens and tickets as text, and reads them. It detects damaged
// text. It hides nothing.
package sealed

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
)

// Seal returns v as text that starts with kind. The rest is URL-safe base64 of a MessagePack
// document and its CRC-32, big-endian.
func Seal(kind string, v any) string { return sealDocument(kind, op.EncodeDetail(v)) }

func sealDocument(kind string, b []byte) string {
	b = binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
	text := append(make([]byte, 0, 2*usualDocument), kind...)
	return string(base64.RawURLEncoding.AppendEncode(text, b))
}

// Unseal fills v, a pointer, from the text of Seal, which may have at most limit bytes. Errors name
// the field.
func Unseal(field, kind, text string, limit int, v any) *op.Error {
	body, ok := strings.CutPrefix(text, kind)
	switch {
	case !ok:
		return op.Invalid(field, "does not start with %q", kind)
	case len(text) > limit:
		return op.Invalid(field, "has %d bytes; the limit is %d", len(text), limit)
	}
	b, err := base64.RawURLEncoding.DecodeString(body)
	n := len(b) - crc32.Size
	if err != nil || n < 0 || crc32.ChecksumIEEE(b[:n]) != binary.BigEndian.Uint32(b[n:]) {
		return op.Invalid(field, "is damaged or cut off")
	}
	if err := op.DecodeDetail(b[:n], v); err != nil {
		return op.Invalid(field, "cannot be read: %v", err)
	}
	return nil
}
