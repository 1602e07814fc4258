package caller

import (
	"strconv"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// TestReadsAreSpreadForAWhile after the last answer that has asked for it.
func TestReadsAreSpreadForAWhile(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		var s spread
		k := []byte("k")
		if s.has(k) {
			t.Error("a key is spread from the beginning")
		}
		for range 100 {
			s.add(k, time.Now())
			time.Sleep(spreadTime / 2)
			if !s.has(k) || s.has([]byte("other")) {
				t.Fatal("the key is not spread, or another one is")
			}
		}
		time.Sleep(spreadTime/2 + time.Millisecond)
		if s.has(k) {
			t.Error("the key is still spread")
		}
		for i := range 2 * maxSpread {
			s.add([]byte(strconv.Itoa(i)), time.Now())
		}
		if n := len(*s.keys.Load()); n > maxSpread || !s.has([]byte(strconv.Itoa(2*maxSpread-1))) {
			t.Errorf("%d keys are spread, or the last one is not", n)
		}
	})
}
