package lru

import (
	"bytes"
	"testing"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

func TestPoisonOverwritesFreedAndMovedCells(t *testing.T) {
	t.Parallel()
	c := New()
	value := []byte("value")
	for _, key := range []string{"a", "b", "c", "d"} {
		c.Put(0, []byte(key), Item{Value: value})
	}
	cellOf := func(key string) []byte { return c.cell(c.nodes.at(c.find(0, []byte(key)))) }
	kept := map[string][]byte{"a freed cell": cellOf("a"), "a moved cell": cellOf("d"), "a value that stays": c.Value(0, []byte("c"))}
	c.Remove(0, []byte("a"))
	c.Remove(0, []byte("b")) // the last cell fills the second gap
	for name, memory := range kept {
		if overwritten := !bytes.Contains(memory, value); overwritten != reuse.Poisoning {
			t.Errorf("%s has %q; the build tag poison is %v", name, memory, reuse.Poisoning)
		}
	}
	if got := c.Value(0, []byte("d")); !bytes.Equal(got, value) {
		t.Errorf("the moved item has %q, want %q", got, value)
	}
}
