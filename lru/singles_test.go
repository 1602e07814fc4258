package lru

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
)

// TestLargeValuesWasteAnEighthAtMost: Held counts what Go has allocated.
func TestLargeValuesWasteAnEighthAtMost(t *testing.T) {
	t.Parallel()
	for _, size := range []int{16 << 10, 21760, 28 << 10, 32 << 10, 36 << 10, 40 << 10, 48 << 10, 56 << 10, 64 << 10} {
		const items = 16
		c := New()
		for i := range items {
			c.Put(0, []byte{byte(i)}, Item{Value: make([]byte, size)})
		}
		if held, most := c.cells.held(), int64(items*size*8/7); held > most {
			t.Errorf("%d values of %d bytes hold %d, want %d at most", items, size, held, most)
		}
	}
}

// TestPairedValuesNeverChange while their partners are removed, replaced and extended.
func TestPairedValuesNeverChange(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	c := New()
	want := map[string][]byte{}
	var kept, keptCopy []byte
	for step := range 600 {
		key := fmt.Append(nil, random.IntN(12))
		old, found := c.Get(0, key)
		switch choice := random.IntN(4); {
		case found && choice == 0:
			kept, keptCopy = old.Value, bytes.Clone(old.Value)
			c.Remove(0, key)
			delete(want, string(key))
		case found && choice == 1:
			draft := c.Draft(0, key, old.Value, len(old.Value), len(old.Value)+1500)
			draft[len(draft)-1] = byte(step)
			want[string(key)] = bytes.Clone(draft)
			c.Put(0, key, Item{Value: draft})
		default:
			want[string(key)] = bytes.Repeat([]byte{byte(step)}, pairedFrom+random.IntN(12<<10))
			c.Put(0, key, Item{Value: want[string(key)]})
		}
		var used int64
		for key, value := range want {
			if got, _ := c.Get(0, []byte(key)); !bytes.Equal(got.Value, value) {
				t.Fatalf("step %d: the value of %s has changed", step, key)
			}
			used += int64(len(value))
		}
		if !bytes.Equal(kept, keptCopy) {
			t.Fatalf("step %d: a value that a reader keeps has changed", step)
		}
		if held, most := c.cells.held(), used*8/7+2*pairedTo; held > most {
			t.Fatalf("step %d: %d bytes are held for %d, want %d at most", step, held, used, most)
		}
	}
}
