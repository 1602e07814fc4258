package valuebuf

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
)

// Buffer is memory for copies of values. Each copy stays valid until Next.
type Buffer []byte

// MaxKept is how many bytes of this memory are kept for the next command.
const MaxKept = 64 << 10

// Own copies a value into this memory. Earlier values stay valid.
func (v *Buffer) Own(value *[]byte) {
	if n := Moves(*value); n > 0 {
		v.Reserve(n)
		*v = append(*v, *value...)
		*value = (*v)[len(*v)-n : len(*v) : len(*v)]
	}
}

// Reserve makes room for n more bytes. It leaves the earlier values behind, so that each is freed as soon as nobody uses it.
func (v *Buffer) Reserve(n int) {
	if cap(*v)-len(*v) < n {
		*v = make([]byte, 0, max(n, min(2*cap(*v), MaxKept)))
	}
}

// Moves returns how many bytes own copies.
func Moves(value []byte) int {
	if len(value) > lru.Lasting {
		return 0
	}
	return len(value)
}

func (v *Buffer) OwnAll(res *op.Result) {
	n := Moves(res.Value)
	for i := range res.Items {
		n += Moves(res.Items[i].Value)
	}
	v.Reserve(n)
	v.Own(&res.Value)
	for i := range res.Items {
		v.Own(&res.Items[i].Value)
	}
}

// Next frees the memory for the next command. It keeps what the last answer may use.
func (v *Buffer) Next(res *op.Result) {
	switch {
	case len(res.Value) > 0 || len(res.Items) > 0 || len(res.Results) > 0:
		*v = (*v)[len(*v):]
	case cap(*v) > MaxKept:
		*v = nil
	default:
		*v = reuse.Empty(*v)
	}
}

// Lasting returns a stored value that outlives the lock.
func Lasting(value []byte) []byte {
	if Moves(value) > 0 {
		return bytes.Clone(value)
	}
	return value
}
