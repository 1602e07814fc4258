package consensus

import (
	"testing"
	"time"
)

func TestTimesOfTheStateMachineAreFoundByIndex(t *testing.T) {
	t.Parallel()
	var a applying
	a.note(1, 4, 2*time.Millisecond)
	a.note(5, 5, time.Microsecond)
	a.note(6, 7, 3*time.Millisecond)
	for index, want := range []time.Duration{1: 2 * time.Millisecond, 4: 2 * time.Millisecond, 5: 0, 6: 3 * time.Millisecond, 7: 3 * time.Millisecond, 8: 0} {
		if got := a.of(uint64(index)); index > 0 && want != 0 && got != want || index >= 5 && want == 0 && got != 0 {
			t.Errorf("entry %d took %v, want %v", index, got, want)
		}
	}
}
