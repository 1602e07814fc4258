package tree

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// The keys are alike, and the lengths have one to three bytes. Half of the pages are cut off.
func TestPassStopsWhereComparingEachKeyDoes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	drawKey := func() []byte {
		key := make([]byte, []int{0, 1, 3, 7, 8, 9, 130}[random.IntN(7)])
		for i := range key {
			key[i] = "\x00\x00\x00\x00\x01\xff"[random.IntN(6)]
		}
		return key
	}
	value := make([]byte, 1<<14)
	var p page
	for range 10_000 {
		p = p[:0]
		for range random.IntN(5) {
			p = appendPair(p, drawKey(), value[:[]int{0, 2, 127, 128, 300, 1 << 14}[random.IntN(6)]])
		}
		p = p[:min(len(p), random.IntN(2*len(p)+1))]
		key := drawKey()
		limit := random.IntN(2)
		var want [3]int
		for r := range p.pairs() {
			if bytes.Compare(r.key, key) >= limit {
				break
			}
			want = [3]int{r.from, r.to, want[2] + 1}
		}
		last, end, n := p.pass(0, key, limit)
		if got := [3]int{last, end, n}; got != want {
			t.Fatalf("key %x, limit %d in %.200x: %v; want %v", key, limit, p, got, want)
		}
	}
}
