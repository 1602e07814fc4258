package feed

import (
	"slices"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

// TestWhoeverGivesUpIsNotWoken, and the others that wait for the same are.
func TestWhoeverGivesUpIsNotWoken(t *testing.T) {
	t.Parallel()
	var s Waits
	var woken []int
	all := make([]*Wait, 5)
	for i := range all {
		all[i] = s.Add(op.Change{Key: []byte("k"), Prefix: true}, func() { woken = append(woken, i) })
	}
	for _, i := range []int{1, 4, 1, 0} {
		s.Remove(all[i])
	}
	s.Changed([]byte("key"), 0)
	s.Remove(all[2])
	for _, w := range s.woken {
		w.wake()
	}
	if slices.Sort(woken); !slices.Equal(woken, []int{2, 3}) || s.number.Load() != 0 {
		t.Errorf("%v were woken, and %d still wait; want 2 and 3, and none", woken, s.number.Load())
	}
}
