package workload

import (
	"bytes"
	"fmt"

	"github.com/ringraft/ringraft/internal/op"
)

// LargestWrites are operations at the limits, whose keys share a slot, and the values
// they leave behind.
func LargestWrites() (writes []op.Op, want map[string][]byte) {
	want = map[string][]byte{}
	tagged := func(name string, size int) []byte {
		return append([]byte("{limits}"+name), bytes.Repeat([]byte("k"), size-len("{limits}"+name))...)
	}
	value := func(seed byte, size int) []byte {
		v := bytes.Repeat([]byte{seed}, size)
		copy(v, "first")
		return v
	}
	set := op.Set{Key: tagged("much", op.MaxKey), Value: value(1, op.MaxValueLimit), TTL: op.MaxTTL, Protect: true}
	want[string(set.Key)] = set.Value
	mset := op.MSet{TTL: op.MaxTTL, Protect: true}
	for i := range op.MaxKeys {
		key := tagged(fmt.Sprintf("many-%04d", i), 20)
		p := op.Pair{Key: key, Value: value(byte(i), op.MaxPayload/op.MaxKeys-len(key))}
		mset.Pairs = append(mset.Pairs, p)
		want[string(key)] = p.Value
	}
	two := op.MSet{Pairs: []op.Pair{
		{Key: tagged("two-0", op.MaxKey/2), Value: value(2, op.MaxValueLimit/2)},
		{Key: tagged("two-1", op.MaxKey/2), Value: value(3, op.MaxValueLimit/2)},
	}}
	for _, p := range two.Pairs {
		want[string(p.Key)] = p.Value
	}
	return []op.Op{set, mset, two}, want
}

// OverLimit returns the operations of [LargestWrites], each just over its limit.
func OverLimit() []op.Op {
	writes, _ := LargestWrites()
	set, mset := writes[0].(op.Set), writes[1].(op.MSet)
	longKey, manyKeys := set, mset
	set.Value = append(bytes.Clone(set.Value), 0)
	longKey.Key = append(bytes.Clone(longKey.Key), make([]byte, op.MaxLongKey-op.MaxKey+1)...)
	manyKeys.Pairs = append(manyKeys.Pairs[:len(manyKeys.Pairs):len(manyKeys.Pairs)], op.Pair{Key: []byte("{limits}one more")})
	last := len(mset.Pairs) - 1
	mset.Pairs = append([]op.Pair(nil), mset.Pairs...)
	mset.Pairs[last].Value = append(bytes.Clone(mset.Pairs[last].Value), make([]byte, op.MaxPayload%op.MaxKeys+1)...)
	return []op.Op{set, longKey, manyKeys, mset}
}
