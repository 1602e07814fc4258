package raftfsm

import (
	"slices"

	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

// values is memory for values. The cache may move a value at its next change, so a value that must
// live longer is copied here. Large values have memory of their own and are not copied.
type values []byte

// maxValues is how many bytes of this memory are kept for the next command.
const maxValues = 64 << 10

// own copies a value into this memory. Earlier values stay valid.
func (v *values) own(value *[]byte) {
	if n := moves(*value); n > 0 {
		*v = append(*v, *value...)
		*value = (*v)[len(*v)-n : len(*v) : len(*v)]
	}
}

// moves returns how many bytes own copies.
func moves(value []byte) int {
	if len(value) > lru.Lasting {
		return 0
	}
	return len(value)
}

func (v *values) ownAll(res *op.Result) {
	n := moves(res.Value)
	for i := range res.Items {
		n += moves(res.Items[i].Value)
	}
	*v = slices.Grow(*v, n)
	v.own(&res.Value)
	for i := range res.Items {
		v.own(&res.Items[i].Value)
	}
}

// next frees the memory for the next command. It keeps what the last answer may use.
func (v *values) next(res *op.Result) {
	switch {
	case len(res.Value) > 0 || len(res.Items) > 0 || len(res.Results) > 0:
		*v = (*v)[len(*v):]
	case cap(*v) > maxValues:
		*v = nil
	default:
		*v = reuse.Empty(*v)
	}
}
