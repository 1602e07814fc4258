package op

import (
	"sync"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// EncodeDetail returns v in MessagePack.
func EncodeDetail(v any) []byte {
	var b []byte
	h := detailHandle()
	codec.NewEncoderBytes(&b, h).MustEncode(v)
	return b
}

// DecodeDetail fills v, a pointer, from the MessagePack document b.
func DecodeDetail(b []byte, v any) error {
	return codec.NewDecoderBytes(b, detailHandle()).Decode(v)
}

// detailHandle is shared, because a handle caches what it has learnt about types. That takes longer than encoding a short document.
var detailHandle = sync.OnceValue(func() *codec.MsgpackHandle {
	h := &codec.MsgpackHandle{WriteExt: true}
	h.RawToString = true
	h.Canonical = true
	return h
})
