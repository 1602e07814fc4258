package lru

import (
	"fmt"
	"strconv"
	"testing"
)

// TestChangesFindWhatWasWarmed changes items in the order of their places, though some of
// these are passed over.
func TestChangesFindWhatWasWarmed(t *testing.T) {
	t.Parallel()
	c := New()
	var places []Place
	for i := range 3 * warmTogether {
		at := Place{uint16(i % 3), fmt.Appendf(nil, "key %d", i)}
		if i%8 != 2 && i/8 != 1 { // the others are to be inserted
			c.Put(at.Slot, at.Key, Item{})
		}
		places = append(places, at)
	}
	c.Warm(places)
	for i, p := range places {
		if i%8 >= 8-(warmedAhead-1) {
			continue
		}
		c.Seek(p.Slot, p.Key)
		if want := c.find(p.Slot, p.Key); c.sought != want || c.warmed.next != i+1 {
			t.Errorf("place %d: node %d by guess %d, want node %d", i, c.sought, c.warmed.next-1, want)
		}
		c.Put(p.Slot, p.Key, Item{})
	}
	c.Warm(places)
	c.Remove(places[0].Slot, places[0].Key)
	c.Remove(places[1].Slot, places[1].Key)
	for _, p := range places {
		_, sought := c.Seek(p.Slot, p.Key)
		if want := c.find(p.Slot, p.Key); sought != (want != 0) || c.sought != want {
			t.Errorf("%s: node %d after the numbers have changed, want %d", p.Key, c.sought, want)
		}
	}
}

// An item that becomes protected leaves its list, and keeps the numbers of its neighbours.
// When those are removed, the memory for their numbers is released.
func TestWarmOfAProtectedItemAfterManyRemovals(t *testing.T) {
	const items = 20_000
	c := New()
	kept := Place{Key: []byte("kept")}
	c.Put(kept.Slot, kept.Key, Item{})
	for i := range items {
		c.Put(0, []byte(strconv.Itoa(i)), Item{})
	}
	c.Put(kept.Slot, kept.Key, Item{}) // now beside the last of them
	c.Put(kept.Slot, kept.Key, Item{Value: []byte("v"), Protected: true})
	for i := range items {
		c.Remove(0, []byte(strconv.Itoa(i)))
	}
	c.Warm([]Place{kept, kept})
	if it, ok := c.Seek(kept.Slot, kept.Key); !ok || string(it.Value) != "v" {
		t.Errorf("Seek = %+v, %v, want the value v", it, ok)
	}
}
