package prefetch

import (
	"bytes"
	"testing"
)

func TestAnyMemoryCanBePrefetched(t *testing.T) {
	Value[[1 << 10]byte](nil)
	Slice[int](nil)
	memory := bytes.Repeat([]byte("x"), 300)
	allocations := testing.AllocsPerRun(1, func() {
		var local [8]int
		Value(&local)
		for i := range memory {
			Slice(memory[i:])
		}
	})
	if allocations != 0 || bytes.Count(memory, []byte("x")) != len(memory) {
		t.Errorf("%v allocations, and the memory is %q", allocations, memory)
	}
}
