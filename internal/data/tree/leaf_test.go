package tree

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"
)

// FuzzPackedLeaf packs the keys between commas, and compares that leaf with the plain one.
func FuzzPackedLeaf(f *testing.F) {
	for _, key := range []string{"", "a", "z", "entry", "entry-1-", "entry-1+", "entry-1.", "entry-\xff.", "entry-1-of-b", "entry-2-of-ab"} {
		f.Add([]byte("entry-1-of-a,entry-1-of-b,entry-2-of-a,entry-2-of-abc,entry-\xff-of-a"), []byte(key))
	}
	f.Fuzz(func(t *testing.T, list, key []byte) {
		var s scratch
		var plain page
		for _, k := range slices.CompactFunc(slices.SortedFunc(bytes.SplitSeq(list, []byte(",")), bytes.Compare), bytes.Equal) {
			plain = appendPair(plain, k, k)
		}
		packed := s.pack(plain)
		if got := s.unpack(packed); !bytes.Equal(got, plain) || len(packed) > len(plain) {
			t.Fatalf("packed %q, unpacked %q; want %q", packed, got, plain)
		}
		got, rank, found := packed.find(key)
		want, wantRank, wantFound := plain.find(key)
		if !bytes.Equal(got.value, want.value) || rank != wantRank || found != wantFound {
			t.Fatalf("%q: %q, %d, %v; want %q, %d, %v", key, got.value, rank, found, want.value, wantRank, wantFound)
		}
		damaged := append(page(packedMark), list...)
		damaged.find(key)
		s.pack(s.unpack(damaged))
	})
}

func TestDenseTreesHaveFullLeavesWithShortKeys(t *testing.T) {
	const pairs, size = 10_000, 15
	changes := make([]Change, pairs)
	for i := range changes {
		changes[i] = Change{Key: binary.BigEndian.AppendUint64(nil, uint64(i)), Value: make([]byte, size)}
	}
	for name, fill := range map[string]func(*Tree){
		"at once": func(tree *Tree) { tree.Apply(changes) },
		"at the end": func(tree *Tree) {
			for _, c := range changes {
				tree.Put(c.Key, c.Value)
			}
		},
		"at the beginning": func(tree *Tree) {
			for _, c := range slices.Backward(changes) {
				tree.Put(c.Key, c.Value)
			}
		},
	} {
		m := memory{}
		tree := New(m)
		tree.MakeDense()
		fill(tree)
		if most := pairs * (size + 5) / tree.bound(); len(m) > most {
			t.Errorf("%s: %d pages; want at most %d", name, len(m), most)
		}
	}
}
