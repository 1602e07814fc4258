//go:build !race

package resp

import "testing"

// TestLookupsTakeNoMemory cannot run under the race detector, where sync.Pool drops a quarter of its items at random.
func TestLookupsTakeNoMemory(t *testing.T) {
	ask := asking(t, newLookNode())
	allocations := testing.AllocsPerRun(200, func() {
		err := ask()
		if err != nil {
			t.Error(err)
		}
	})
	if allocations > 0 {
		t.Errorf("%v allocations for 16 GETs, want none", allocations)
	}
}
