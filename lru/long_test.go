package lru

import (
	"bytes"
	"testing"
)

// TestLongItemsKeepTheirSizes, also when their cells get other numbers.
func TestLongItemsKeepTheirSizes(t *testing.T) {
	t.Parallel()
	c := New()
	key := bytes.Repeat([]byte("k"), maxLongKey)
	value := make([]byte, 2*longSize+5)
	sizes := []int{Lasting + 1, longSize - len(key) - 1, longSize - len(key), len(value), 3}
	for slot, size := range sizes {
		c.Put(maxSlot-uint16(slot), key, Item{Value: value[:size]})
	}
	for removed := range sizes {
		want := int64(0)
		for slot := removed; slot < len(sizes); slot++ {
			want += Cost(len(key), sizes[slot])
			if it, _ := c.Get(maxSlot-uint16(slot), key); len(it.Value) != sizes[slot] {
				t.Errorf("after %d removals: a value has %d bytes, want %d", removed, len(it.Value), sizes[slot])
			}
		}
		if c.Bytes() != want {
			t.Errorf("after %d removals: %d bytes, want %d", removed, c.Bytes(), want)
		}
		c.Remove(maxSlot-uint16(removed), key)
	}
}
