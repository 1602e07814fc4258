package striped

import (
	"sync"
	"testing"
)

func TestConcurrentFirstAddsAllCount(t *testing.T) {
	for range 200 {
		var c Counter
		c.Reset()
		var adders sync.WaitGroup
		for range 8 {
			adders.Go(func() { c.Add(3) })
		}
		adders.Wait()
		sum := c.Load()
		c.Reset()
		if sum != 24 || c.Load() != 0 {
			t.Fatalf("the sum is %d, and %d after a reset; want 24 and 0", sum, c.Load())
		}
	}
}
