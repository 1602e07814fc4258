package raftfsm

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
)

// command describes the command that is being applied. It is in no snapshot and no digest.
type command struct {
	position int // in its entry

	// state.Begin resets these for each operation.
	bytesBefore    int64  // evictor.committedBytes at the beginning
	stampBefore    uint64 // records with higher stamps are the command's own, and are evicted last
	evicts         bool   // it has stored a record or lowered the limit, so eviction.Limits.Idle does not apply
	sparesSessions bool   // eviction.Limits.Idle applies, whatever it stores
	evictionDue    bool   // evictor.endCommand must evict

	// The function that sets one of these also takes it back. So they are zero between commands.
	reserved   int64        // bytes to be left for its answer
	together   bool         // eviction waits for the end of state.Together
	freeing    bool         // it removes the pages of a tombstone, and needs no admission
	overcommit op.Overdraft // how far it may exceed the limits
	// admitted means that the whole write has passed the memory check. Store must not refuse it now: half of a transaction would remain.
	admitted bool

	// The next command reuses the memory of these.
	encoded []byte // its answer
	values  values // that it has looked up
}

// values is memory for values. The cache may move a value at its next change, so a value that must
// live longer is copied here. Large values have memory of their own and are not copied.
type values []byte

// maxValues is how many bytes of this memory are kept for the next command.
const maxValues = 64 << 10

// own copies a value into this memory. Earlier values stay valid.
func (v *values) own(value *[]byte) {
	if n := moves(*value); n > 0 {
		v.reserve(n)
		*v = append(*v, *value...)
		*value = (*v)[len(*v)-n : len(*v) : len(*v)]
	}
}

// reserve makes room for n more bytes. It leaves the earlier values behind, so that each is freed as soon as nobody uses it.
func (v *values) reserve(n int) {
	if cap(*v)-len(*v) < n {
		*v = make([]byte, 0, max(n, min(2*cap(*v), maxValues)))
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
	v.reserve(n)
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
