package tree

import "testing"

func TestTheRootOmitsAnOverlongFirstKey(t *testing.T) {
	t.Parallel()
	tree := New(memory{})
	tree.ShortenInnerPages()
	keys := [][]byte{append([]byte("b"), make([]byte, overlongKey)...), []byte("c"), []byte("d")}
	for _, key := range keys {
		tree.Put(key, key[:1])
	}
	if size := tree.EncodedSize(); size > 1<<10 {
		t.Errorf("the root has %d bytes", size)
	}
	tree.Put([]byte("a"), []byte("a"))
	for _, key := range append(keys, []byte("a")) {
		if value, _ := tree.Get(key); string(value) != string(key[:1]) {
			t.Errorf("the key %.1q has the value %q", key, value)
		}
	}
}
