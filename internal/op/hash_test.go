package op_test

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/samples"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
)

func TestRedisHashHasTheSlotsOfRedis(t *testing.T) {
	for key, slot := range map[string]uint16{"123456789": 12739, "foo": 12182, "x{foo}{bar}": 12182, "a": 15495, op.EmptyKey: 0} {
		if got := op.RedisHash.SlotOf([]byte(key)); got != slot/4 {
			t.Errorf("%q is in slot %d, want %d", key, got, slot/4)
		}
	}
	random := rand.NewChaCha8([32]byte{})
	for i := range 2000 {
		key := make([]byte, i%40)
		_, _ = random.Read(key)
		key = bytes.ReplaceAll(key, []byte("{"), []byte("{}"))
		if got, want := op.RedisHash.SlotOf(key), bitwiseCRC(key)%16384/4; got != want {
			t.Fatalf("%q is in slot %d, want %d", key, got, want)
		}
	}
}

func bitwiseCRC(text []byte) (sum uint16) {
	for _, b := range text {
		sum ^= uint16(b) << 8
		for range 8 {
			sum = sum<<1 ^ 0x1021*(sum>>15)
		}
	}
	return sum
}

// An operation that derives its slot from a key or name must do so with the cluster's hash. This test changes each byte of each sample
// to find out what its slots depend on.
func TestSlotsOfAllOperationsFollowTheHash(t *testing.T) {
	for _, sample := range samples.Operations() {
		o, routed := sample.(op.Routed)
		if !routed {
			continue
		}
		encoded := op.Append(nil, o)
		for at := range min(len(encoded), 400) {
			if encoded[at] < 'a' || encoded[at] > 'y' || at < 2 {
				continue
			}
			edited := bytes.Clone(encoded)
			edited[at]++
			decoded, err := opcodec.Decode(edited)
			if err != nil {
				continue
			}
			other := decoded.(op.Routed)
			for i := range min(o.NumSlots(), other.NumSlots()) {
				hashed := !slices.Contains([]uint16{0, 1, 256}, op.XXHash.SlotAt(other, i)-op.XXHash.SlotAt(o, i)) // and not a number in a field
				if hashed && op.RedisHash.SlotAt(o, i) == op.XXHash.SlotAt(o, i) && op.RedisHash.SlotAt(other, i) == op.XXHash.SlotAt(other, i) {
					t.Errorf("slot %d of %s is that of xxhash", i, o.Code())
				}
			}
		}
	}
}

func BenchmarkHash(b *testing.B) {
	var get op.Routed = op.Get{Key: []byte("key:000000012345")}
	for _, hash := range []op.Hash{op.XXHash, op.RedisHash} {
		b.Run("key/"+hash.String(), func(b *testing.B) {
			key := get.(op.Get).Key
			for b.Loop() {
				hash.SlotOf(key)
			}
		})
		b.Run("operation/"+hash.String(), func(b *testing.B) {
			for b.Loop() {
				hash.SlotAt(get, 0)
			}
		})
	}
}
